const core = (() => {
  const waiting = [];
  // The WebAssembly module is at the end of the page, and may still be loading.
  const started = new Promise(go => document.readyState === 'loading' ? addEventListener('DOMContentLoaded', go) : go()).then(() => {
    const worker = new Worker(URL.createObjectURL(new Blob([document.getElementById('worker').textContent])));
    worker.onmessage = ({ data: [number, answer, error] }) => {
      const [done, fail] = waiting[number];
      delete waiting[number];
      if (error) fail(new Error(error)); else done(JSON.parse(answer));
    };
    worker.postMessage(document.getElementById('wasm').textContent);
    return worker;
  });
  return async (question, args, run) => {
    const worker = await started;
    return new Promise((done, fail) => {
      worker.postMessage([waiting.push([done, fail]) - 1, question, JSON.stringify(args), run]);
    });
  };
})();
