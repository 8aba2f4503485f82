// Command shop is the paxoscommit command with the protocol shop added.
package main

import (
	"example.com/shop"

	"paxoscommit/cmd"
)

func main() { cmd.Main(shop.Protocol{}) }
