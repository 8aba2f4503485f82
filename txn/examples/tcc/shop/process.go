//go:build unix

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"os/exec"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// ordersEnv holds an ordersConfig, and makes this program run as the order service.
const ordersEnv = "SHOP_ORDER_SERVICE"

// process is an order service in a child process, so that the demo can kill it.
type process struct {
	url  string
	kill func()
}

func startOrderProcess(config ordersConfig) (*process, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	encoded, err := json.Marshal(config)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(self)
	cmd.Env = append(os.Environ(), ordersEnv+"="+string(encoded))
	cmd.Stderr = os.Stderr
	if _, err := cmd.StdinPipe(); err != nil {
		return nil, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &process{kill: sync.OnceFunc(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})}
	if _, err := fmt.Fscanln(stdout, &p.url); err != nil {
		p.kill()
		return nil, fmt.Errorf("start the order service: %w", err)
	}
	return p, nil
}

// runOrderProcess prints the order service's URL, and serves until the parent process exits.
func runOrderProcess(encoded string) error {
	var config ordersConfig
	if err := json.Unmarshal([]byte(encoded), &config); err != nil {
		return err
	}
	pool, err := pgxpool.New(context.Background(), config.DatabaseURL)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	orders, err := openOrderService(ctx, pool, config)
	if err != nil {
		return err
	}
	fmt.Println(httptest.NewServer(orders).URL)
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}
