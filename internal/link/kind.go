package link

// Kind is the kind of request that a Hello makes. It is not sent: it follows from the fields that
// are set, so that servers of every version agree on it.
type Kind uint8

// The kinds of request. After KindClient and KindPeer the connection carries protocol messages.
// The others are one request and one response.
const (
	KindStatus    Kind = iota + 1 // anyone asks for the server's Status
	KindOutcome                   // anyone asks for the Status and the outcome of one transaction
	KindScan                      // a client offers or reports a scan of its databases
	KindIntroduce                 // a client has a database checked or recorded
	KindClient                    // a client connects, and gets an ID range if it has none

	KindPeer           // a server connects, or reports its log position
	KindReplaceCheck   // a replacement server asks whether it may replace a lost one
	KindReplaceCommit  // a replacement server has its store ID recorded
	KindCatchUp        // a replacement server asks for the outcomes of finished transactions
	KindListRanges     // a server asks for a page of the registered ID ranges
	KindRegisterRanges // a server asks for new ID ranges to be registered
)

// Kind classifies the first frame of the side that dialed.
func (h *Hello) Kind() Kind {
	switch {
	case h.Asks == AskStatus:
		return KindStatus
	case h.Asks == AskScan && h.Databases != nil:
		return KindIntroduce
	case h.Asks == AskScan:
		return KindScan
	case h.Asks != "":
		return KindOutcome
	case h.Server == 0:
		return KindClient
	case h.Replaces == Replaces:
		return KindReplaceCommit
	case h.Replaces != "":
		return KindReplaceCheck
	case h.Ended != nil:
		return KindCatchUp
	case h.From > 0:
		return KindListRanges
	case h.NewRanges != nil:
		return KindRegisterRanges
	}
	return KindPeer
}

// FromServer reports whether only a server of the cluster may make this kind of request.
func (k Kind) FromServer() bool { return k >= KindPeer }
