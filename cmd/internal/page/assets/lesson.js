// The lesson animates stories: runs that the Go backend has narrated. It knows no protocol.
let told, screen, ticking, held; // held: autoplay is paused
const answers = { commit: ['✓', 'Both commit'], abort: ['✗', 'Both abort'], wait: ['…', 'One or both wait'], split: ['≠', 'One commits, one aborts'] };
const colors = { prepared: 'locked', precommitted: 'both voted yes', committed: 'commits', aborted: 'aborts' };
const failures = ['dies', 'breaks', 'both']; // that are shown side by side
const said = {}, seen = {}; // what the reader has answered, by question, and which failures were played to the end
const parts = ['', ...failures, 'majority', 'end']; // of the lesson, in order
const pick = s => $('lesson').querySelector(s);
const button = (text, onclick, className = '') => make('button', { onclick, className }, text);
const link = (text, href, className = '') => make('a', { href, className }, text);
// hear announces a text to screen readers. The live region is reused, because a new one may be missed.
const hear = (...texts) => { $('heard').textContent = texts.join(' '); };
const verdict = s => make('span', { className: 'end ' + s.end }, make('b', { ariaHidden: true }, answers[s.end][0]), make('span', {}, s.says));

// stage draws the actors of a story. Its function show shows one beat.
const stage = ({ actors, beats, stage: { wires, far, note } }) => {
  const picture = make('div', { className: 'stage', role: 'img' });
  picture.innerHTML = `<svg viewBox="0 0 300 224" aria-hidden="true">
    <path class="wire" d="${wires}"/><path class="far" d="${far}"/>${note[0] ? `<text class="note" x="${note[0]}" y="${note[1]}">acceptors</text>` : ''}
    ${actors.map(({ name, tier, at, half: [w, h] }) => `<g transform="translate(${at})">
      ${tier === 2 ? '<path class="bow" d="M-23-24v-12a23 23 0 0 1 46 0v12"/>' : ''}
      <rect x="${-w}" y="${-h}" width="${2 * w}" height="${2 * h}" rx="${[23, 5, 9][tier]}"/>
      ${tier === 1 ? '' : `<text class="who" y="-2">${name}</text>`}<text class="does" y="${tier === 1 ? 5 : 16}"></text></g>`).join('')}
    <g class="sent"></g></svg>`;
  const drawn = picture.querySelectorAll('svg>g[transform]'), letters = picture.querySelector('.sent');
  const show = (i, moves, over) => {
    const { states, sent, cut } = beats[i], does = states.map((s, k) => actors[k].says[s] ?? '');
    picture.ariaLabel = actors.map((a, k) => `${a.name}: ${does[k] || 'nothing yet'}`).join('. ');
    picture.classList.toggle('broken', cut);
    drawn.forEach((g, k) => {
      g.setAttribute('class', `${states[k]} tier${actors[k].tier}`);
      g.querySelector('.does').textContent = does[k];
    });
    letters.replaceChildren();
    for (const { from, rest, says, lost } of over ? [] : sent) {
      const half = says.length * 4.1 + (lost ? 17 : 8);
      letters.insertAdjacentHTML('beforeend', `<g class="${lost ? 'lost' : ''}" transform="translate(${rest})">
        <rect x="${-half}" y="-11" width="${2 * half}" height="22" rx="11"/><text y="5">${lost ? '✗ ' : ''}${says}</text></g>`);
      const [start, end] = [from, rest].map(([x, y]) => ({ transform: `translate(${x}px,${y}px)` }));
      if (moves) letters.lastChild.animate([start, end], { duration: 600, easing: 'ease-out' });
    }
  };
  return { picture, show };
};

const teaching = on => {
  clearTimeout(ticking);
  $('lesson').hidden = !on;
  document.body.classList.toggle('lesson', on);
};

// teach shows a screen of the lesson: a question by its number, one of the failures, majority, or end.
const teach = async name => {
  const had = document.activeElement !== document.body;
  teaching(true);
  if (!told) {
    const stories = JSON.parse(await unpack($('told').textContent));
    for (const s of stories.flat()) s.packed = await pack(s.run);
    told = stories;
    if ($('lesson').hidden) return; // the reader has left meanwhile
  }
  const side = failures.indexOf(name);
  held = false;
  $('learn').href = name ? '#lesson=' + name : '#lesson'; // the way back from the debugger
  screen = name === 'end' ? summary() : name === 'majority' ? majority() : side >= 0 ? compare(side) : question(Math.max(0, Math.min(4, name - 1 || 0)));
  document.title = pick('h1').textContent;
  // The focus does not go to a button: the key that has opened this screen may still be down, and press it.
  if (had) Object.assign(pick('h1'), { tabIndex: -1 }).focus();
};

// step goes to another beat, and leaves the next steps to the reader.
const step = by => { held = true; screen.go(screen.at + by); };
const hold = () => { held = !held; screen.go(screen.at); };
const steps = skip => make('p', { className: 'steps' },
  make('button', { onclick: () => step(-1), ariaLabel: 'Step back' }, '←'),
  make('button', { onclick: hold, ariaLabel: 'Pause', ariaPressed: held }, held ? '▶' : '❚❚'),
  make('button', { onclick: () => step(1), ariaLabel: 'Step forward' }, '→'), button('Skip', skip));
const learn = e => { // a key
  const by = { ArrowRight: 1, ArrowLeft: -1 }[e.key], choice = pick('.answers')?.children[e.key - 1];
  if (e.ctrlKey || e.altKey || e.metaKey) return;
  if (choice) choice.click(); else if (by && screen.go) step(by); else return;
  e.preventDefault();
};

// A button replaces the screen, so the second half of a double click, or a key that stays down, would press a button
// that the reader has not seen. Only the buttons that step may repeat.
for (const type of ['click', 'keydown']) document.getElementById('lesson').addEventListener(type, e => {
  if (!(e.detail > 1 || (e.repeat && e.key === 'Enter')) || e.target.ariaLabel?.startsWith('Step')) return;
  e.preventDefault();
  e.stopPropagation();
}, { capture: true });

// refill replaces an element's children. Keyboard focus stays on the same button, or moves to
// the primary one.
const onward = '.kill,.go,.answers button,[aria-label=Pause]';
const refill = (e, ...children) => {
  const had = e.contains(document.activeElement) && (document.activeElement.ariaLabel ?? 'x');
  e.replaceChildren(...children);
  if (had) (e.querySelector(`[aria-label="${had}"]`) ?? e.querySelector(onward)).focus();
};
// again forgets all answers, so that the lesson can begin again.
const again = () => {
  for (const all of [said, seen]) for (const k in all) delete all[k];
  if (location.hash === '#lesson') teach(); // else the address changes
};
// place fills the screen. The reader sees how far the lesson goes.
const place = (kind, part, ...children) => {
  const about = typeof part === 'number' ? make('span', { className: 'long' }, `Question ${part + 1} of 5: ${told[0][part].protocol}`)
    : make('span', {}, `${parts.indexOf(part) + 1} of ${parts.length}`);
  $('lesson').className = kind;
  $('lesson').replaceChildren(
    make('header', {}, make('a', { href: '#lesson', onclick: again }, 'How databases agree: a lesson'), about,
      link('Debugger', '#drill=1', 'debug')),
    make('main', {}, ...children),
    make('footer', {}, ...Object.entries(colors).map(([state, text]) => make('span', {}, make('i', { className: state }), text))));
};

const pause = text => 1000 + 35 * text.length; // to read it, in milliseconds

// question shows one failure. It goes no further than that until the reader has said what will come of it.
function question(i) {
  const s = told[0][i], { picture, show } = stage(s), words = make('div', { className: 'words' }), n = s.beats.length;
  place('question', i || '', words, picture);
  const me = { at: said[i] ? n : i ? 0 : s.fails - 1 };
  me.go = to => {
    clearTimeout(ticking);
    to = Math.max(0, Math.min(to, said[i] ? n : s.fails));
    const b = s.beats[Math.min(to, n - 1)], first = !i && !said[i] && to === s.fails - 1, open = to === s.fails && !said[i];
    show(Math.min(to, n - 1), to === me.at + 1, to === n);
    me.at = to;
    pick('.debug').href = `#drill=${i + 1}&at=${b.at}`;
    $('lesson').classList.toggle('first', first);
    if (first) {
      refill(words, make('h1', {}, 'What happens to your purchase if the coordinator crashes halfway?'),
        make('p', {}, 'You buy the last copy of a book. The shop sells it and the bank pays, or neither does. That is atomicity. The coordinator tells them which.'),
        button('Crash the coordinator', () => me.go(s.fails), 'kill'));
      if (!matchMedia('(prefers-reduced-motion:reduce)').matches) lead(0);
    } else if (open) {
      const asks = 'What will the shop and the bank do?';
      hear(b.says, asks);
      refill(words, make('h1', {}, b.says), make('p', {}, asks),
        make('div', { className: 'answers' }, ...Object.entries(answers).map(([a, [, text]], k) => // the number is its key
          make('button', { onclick: () => { said[i] = a; held = false; me.go(to + 1); } }, make('b', { ariaHidden: true }, k + 1), text))));
    } else if (to === n) {
      const next = [['Now in three protocols', 'dies'], ['Next question', i + 2], ['What to remember', 'end']][i ? i < 4 ? 1 : 2 : 0];
      const feedback = said[i] === s.end ? 'You were right.' : `You said: ${answers[said[i]][1].toLowerCase()}.`;
      hear(s.says, feedback, s.why);
      refill(words, make('h1', {}, verdict(s)), make('p', {}, make('b', {}, feedback)), make('p', {}, s.why),
        make('p', { className: 'steps' }, link(next[0], '#lesson=' + next[1], 'go'), button('Watch again', () => { held = false; me.go(0); })));
    } else {
      hear(b.says);
      refill(words, make('h1', {}, b.says), steps(() => me.go(said[i] ? n : s.fails)));
      if (!held) ticking = setTimeout(() => me.go(to + 1), pause(b.says));
    }
  };
  const lead = k => { // what came before the first screen
    show(k, true);
    if (k < s.fails - 1) ticking = setTimeout(() => lead(k + 1), 900);
  };
  me.go(me.at);
  return me;
}

// compare plays the same failure in three protocols, side by side.
function compare(k) {
  const all = told[k + 1].map(s => ({ s, ...stage(s), now: make('div', { className: 'now' }), more: link('Every message', '') }));
  const last = Math.max(...all.map(({ s }) => s.beats.length - s.fails)), todo = make('div', { className: 'todo' }), me = { at: -1 };
  place('compare', failures[k], make('h1', {}, ['One failure, three protocols', 'No crash, but a network partition', 'And now both at once'][k]),
    make('div', { className: 'three' }, ...all.map(c => make('section', {}, make('h2', {}, c.s.protocol), c.picture, c.now))), todo);
  const worst = all.find(c => c.s.end === 'split') ?? all[0]; // Debugger opens the protocol that fares worst
  for (const { s, more } of all) more.href = `#run=${s.packed}&names&at=${s.beats[s.fails].at}`;
  pick('.debug').href = worst.more.href;
  me.go = to => {
    clearTimeout(ticking);
    to = Math.max(-1, Math.min(to, last));
    const texts = all.map(({ s, show, now, more }) => {
      const i = Math.min(s.fails + to, s.beats.length - 1), over = s.fails + to >= s.beats.length, text = s.beats[i].says;
      show(i, to === me.at + 1, over);
      now.replaceChildren(...over ? [verdict(s), make('p', {}, s.why, ' ', more)] : [make('p', {}, text)]);
      return over ? `${s.says} ${s.why}` : text;
    });
    if (to >= 0) hear(...all.map(({ s }, i) => `${s.protocol}: ${texts[i]}`));
    me.at = to;
    seen[k] ||= to === last;
    refill(todo, to < 0 ? button(['Crash all three coordinators', 'Isolate the bank', 'Crash the coordinators, and isolate the bank'][k], () => { held = false; me.go(0); }, 'kill')
      : to < last ? steps(() => me.go(last))
      : make('p', { className: 'steps' }, link(...[['Now partition the network', '#lesson=breaks'], ['Now both at once', '#lesson=both'], ['Why is a majority enough?', '#lesson=majority']][k], 'go'),
        make('button', { onclick: () => { held = false; me.go(0); }, ariaLabel: 'Watch again', title: 'Watch again' }, '↻')));
    if (to >= 0 && to < last && !held) ticking = setTimeout(() => me.go(to + 1), Math.max(...texts.map(pause)));
  };
  me.go(seen[k] ? last : -1); // after a look into the debugger
  return me;
}

// majority lets the reader look for three of five acceptors that do not know a vote.
function majority() {
  const knows = [0, 1, 2, 3, 4].sort(() => Math.random() - .5).slice(2), asked = new Set();
  const words = make('div', { className: 'words' }), sign = i => knows.includes(i) ? '✓' : '–';
  const say = (title, ...texts) => refill(words, make('h1', {}, title), ...texts.map(t => typeof t === 'string' ? make('p', {}, t) : t));
  const ask = i => {
    if (asked.size === 3 || asked.has(i)) return;
    asked.add(i);
    const answer = `Acceptor ${i + 1} ${knows.includes(i) ? 'knows the vote' : 'knows nothing'}`, left = 3 - asked.size;
    Object.assign(boxes[i], { textContent: sign(i), ariaLabel: answer, className: 'asked ' + (knows.includes(i) ? 'yes' : '') });
    if (left) {
      say(answer + '.', `Can you still find three that know nothing? ${['', 'One', 'Two'][left]} to go.`);
      return hear(answer + '.', left, 'to go.');
    }
    const found = [...asked].filter(k => knows.includes(k)).length, title = `${['', 'One of them knows', 'Two of them know', 'All three know'][found]} the vote.`;
    const why = 'Three stored it, and you asked three. A majority is a quorum: any two quorums share an acceptor. So a backup never misses a chosen vote.';
    boxes.forEach((b, k) => { if (!asked.has(k)) b.textContent = sign(k); });
    say(title, why, make('p', { className: 'steps' }, link('What to remember', '#lesson=end', 'go'), button('Try again', () => teach('majority'))));
    hear(answer + '.', title, why);
    pick('.go').focus();
  };
  const boxes = [0, 1, 2, 3, 4].map(i => make('button', { ariaLabel: `Ask acceptor ${i + 1}`, onclick: () => ask(i) }, '?'));
  place('question majority', 'majority', words, make('div', {}, make('div', { className: 'five' }, ...boxes), make('p', {}, 'five acceptors')));
  pick('.debug').href = '#drill=4'; // the one with five acceptors
  say('Why is a majority enough?', 'The coordinator has crashed. Three of five acceptors have stored a vote. You are the backup, and you do not know which three.',
    'Ask three. Can you find three that know nothing?');
  return {};
}

// summary is the end of the lesson.
function summary() {
  const [, ...all] = told, remember = ['Two-phase commit blocks.', 'Three-phase commit guesses.', 'Paxos Commit asks a quorum.'];
  place('summary', 'end', make('h1', {}, ...remember.map(t => make('div', {}, t))),
    make('table', {}, make('tr', {}, make('td'), ...['Coordinator crash', 'Network partition', 'Both'].map(t => make('th', {}, t))),
      ...all[0].map((s, i) => make('tr', {}, make('th', {}, s.protocol), ...all.map(f => make('td', {}, verdict(f[i])))))),
    make('p', { className: 'steps' }, link('Four more questions', '#lesson=2', 'go'), link('Break it yourself in the debugger', '#drill=1'),
      link('The paper', 'https://www.microsoft.com/en-us/research/publication/consensus-on-transaction-commit/')));
  return {};
}
