const core = async (question, args, run) => {
  const address = question + '?' + encodeURIComponent(JSON.stringify(args));
  const answer = await fetch(address, { method: 'POST', body: run }).catch(() => {
    throw new Error('The server does not respond. Is paxoscommit show still running?');
  });
  if (!answer.ok) throw new Error(await answer.text());
  return answer.json();
};
