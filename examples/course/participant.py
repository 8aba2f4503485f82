import json, os, sys

def save():  # a vote is durable before it is sent
    with open("new.json", "w") as f:
        json.dump(votes, f)
        f.flush()
        os.fsync(f.fileno())
    os.rename("new.json", "votes.json")

votes = json.load(open("votes.json")) if os.path.exists("votes.json") else {}

for sent, line in enumerate(sys.stdin):
    msg = json.loads(line)
    ask = msg["body"]
    answer = {"type": "error", "in_reply_to": ask["msg_id"], "msg_id": sent}
    if ask["type"] == "init":
        answer["type"] = "init_ok"
    elif ask["type"] == "can_commit":
        rich = all(o["transfer"] <= 1000 for o in ask["operations"])
        answer["type"] = votes.setdefault(ask["txn_id"], "can_commit_yes" if rich else "can_commit_no")
        save()
    elif ask["type"] in ("do_commit", "do_abort"):
        answer["type"] = {"do_commit": "have_committed", "do_abort": "have_aborted"}[ask["type"]]
    print(json.dumps({"src": msg["dest"], "dest": msg["src"], "body": answer}), flush=True)
