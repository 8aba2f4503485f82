let stopped; // why the server has stopped, if it has said so
const core = async (question, args, run) => {
  const address = question + '?' + encodeURIComponent(JSON.stringify(args));
  const answer = await fetch(address, { method: 'POST', body: run }).catch(() => {
    throw new Error(stopped ?? 'The server does not respond. Is paxoscommit show still running?');
  });
  if (answer.status === 500) stopped = await answer.text();
  if (!answer.ok) throw new Error(stopped ?? await answer.text());
  return answer.json();
};
