import json, os, sys

def save():  # a promise is durable before it is sent
    with open("new.json", "w") as f:
        json.dump(state, f)
        f.flush()
        os.fsync(f.fileno())
    os.rename("new.json", "state.json")

# By transaction and participant: [promised proposal, accepted proposal, accepted value].
state = json.load(open("state.json")) if os.path.exists("state.json") else {}

for sent, line in enumerate(sys.stdin):
    msg = json.loads(line)
    ask = msg["body"]
    answer = {"type": "error", "in_reply_to": ask["msg_id"], "msg_id": sent}
    if ask["type"] == "init":
        answer["type"] = "init_ok"
    elif ask["type"] in ("prepare", "accept"):
        accepts = ask["type"] == "accept"
        s = state.setdefault(ask["txn_id"] + " " + ask["participant"], [0, None, None])
        if ask["proposal_id"] < s[0] or ask["proposal_id"] == s[0] and not accepts:
            answer |= {"type": "rejected", "promised_id": s[0]}
        else:
            s[:] = [ask["proposal_id"]] + ([ask["proposal_id"], ask["value"]] if accepts else s[1:])
            save()
            answer |= {"type": "accepted" if accepts else "promise", "proposal_id": s[0],
                       "value": s[2], "accepted_proposal_id": s[1], "accepted_value": s[2]}
    print(json.dumps({"src": msg["dest"], "dest": msg["src"], "body": answer}), flush=True)
