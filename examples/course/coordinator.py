import json, os, sys

def save():  # state is durable before any message reveals it
    with open("new.json", "w") as f:
        json.dump(state, f)
        f.flush()
        os.fsync(f.fileno())
    os.rename("new.json", "state.json")

state = json.load(open("state.json")) if os.path.exists("state.json") else {"number": 0, "txns": {}}
sent = 0

def send(dest, **body):
    global sent
    print(json.dumps({"src": me, "dest": dest, "body": body | {"msg_id": sent}}), flush=True)
    sent += 1

def ask_votes(txn):  # step 1
    for p in state["txns"][txn]["participants"]:
        send(p, type="can_commit", txn_id=txn, operations=state["txns"][txn]["operations"])

def prepare(txn):  # step 2, also after a rejection and after a crash
    t = state["txns"][txn]
    state["number"] += 1  # higher than all before
    t |= {"number": state["number"], "promises": {}, "values": {}, "accepted": {}}
    save()
    for p in t["participants"]:
        t["promises"][p], t["accepted"][p] = {}, []
        for a in t["acceptors"]:
            send(a, type="prepare", txn_id=txn, participant=p, proposal_id=t["number"])

def accept(txn, t, p):  # step 3
    number, value = max(t["promises"][p].values(), key=lambda promise: promise[0])
    t["values"][p] = value if number else t["votes"][p]
    for a in t["acceptors"]:
        send(a, type="accept", txn_id=txn, participant=p, proposal_id=t["number"], value=t["values"][p])

def tell(txn, t):  # step 4
    for p in t["participants"]:
        send(p, type="do_" + t["outcome"], txn_id=txn)

def recover():  # step 5
    for txn, t in state["txns"].items():
        t["stops"] = False
        if t["outcome"]:
            tell(txn, t)
        elif len(t["votes"]) < len(t["participants"]):
            ask_votes(txn)
        else:
            prepare(txn)

def answered(msg, body):  # by a participant or an acceptor
    txn, kind = body["txn_id"], body["type"]
    t = state["txns"][txn]
    majority = len(t["acceptors"]) // 2 + 1
    if kind in ("can_commit_yes", "can_commit_no") and msg["src"] not in t["votes"]:
        t["votes"][msg["src"]] = "commit" if kind == "can_commit_yes" else "abort"
        if len(t["votes"]) == len(t["participants"]):
            prepare(txn)
    if t["stops"] or t["outcome"] or body.get("proposal_id") != t.get("number"):
        return  # ignore a response to an older proposal
    p = body.get("participant")
    if kind == "rejected":
        state["number"] = max(state["number"], body["promised_id"])
        prepare(txn)
    elif kind == "promise" and p not in t["values"]:
        t["promises"][p][msg["src"]] = (body.get("accepted_proposal_id") or 0, body["accepted_value"])
        if len(t["promises"][p]) == majority:
            accept(txn, t, p)
    elif kind == "accepted" and msg["src"] not in t["accepted"][p]:
        t["accepted"][p].append(msg["src"])
        if all(len(a) >= majority for a in t["accepted"].values()):
            t["outcome"] = "commit" if set(t["values"].values()) == {"commit"} else "abort"
            save()
            tell(txn, t)

for line in sys.stdin:
    msg = json.loads(line)
    me, body = msg["dest"], msg["body"]
    if body["type"] == "init":
        send(msg["src"], type="init_ok", in_reply_to=body["msg_id"])
    elif body["type"] == "paxos_commit_begin":
        txn = "t%d" % (len(state["txns"]) + 1)
        state["txns"][txn] = {
            "participants": body["participants"], "acceptors": body["acceptors"], "votes": {},
            "operations": body["operations"], "outcome": None, "stops": "crash_proposer_after" in body}
        save()
        send(msg["src"], type="paxos_commit_begin_ok", in_reply_to=body["msg_id"], txn_id=txn)
        ask_votes(txn)
    elif body["type"] == "recover_proposer":
        recover()
    elif body.get("txn_id") in state["txns"]:
        answered(msg, body)
