// The page of rooms.cpp. It tries the nodes in turn: index.html?ports=9001,9002,9003
const ports = (new URLSearchParams(location.search).get("ports") ?? "9001,9002,9003").split(",");
const [join, say] = ["join", "say"].map((id) => /** @type {HTMLFormElement} */ (document.getElementById(id)));
const [presence, lines] = ["presence", "lines"].map((id) => /** @type {HTMLElement} */ (document.getElementById(id)));
const sayButton = /** @type {HTMLButtonElement} */ (say.querySelector("button"));
/** @type {WebSocket} */
let socket;
/** @type {Record<string, FormDataEntryValue> | undefined} */
let me;

/** @param {string} text */
function showStatus(text, canSay = false) {
  if (presence.textContent !== text) presence.textContent = text;
  sayButton.disabled = !canSay;
}

function enter() {
  if (socket.readyState !== WebSocket.OPEN) return;
  showStatus(me ? "Joining…" : "Choose a name and a room.");
  if (!me) return;
  socket.send(`name ${me.user}`);
  socket.send(`join ${me.room}`);
}

/** @param {MessageEvent<string>} event */
function receive({ data }) {
  const [verb, room, ...words] = data.split(" ");
  if (room !== me?.room) return; // it was on its way when the user changed rooms
  if (verb === "here") {
    showStatus(`In ${room}: ${words.sort().join(", ")}`, true);
  } else {
    lines.appendChild(document.createElement("p")).textContent = `${words.shift()}: ${words.join(" ")}`;
    if (lines.children.length > 50) lines.firstChild?.remove();
  }
}

/** @param {number} attempt */
function connect(attempt) {
  socket = new WebSocket(`ws://127.0.0.1:${Number(ports[attempt % ports.length])}`);
  socket.onopen = enter;
  socket.onmessage = receive;
  socket.onclose = () => {
    showStatus("Connecting…");
    setTimeout(connect, 250, attempt + 1);
  };
}

join.addEventListener("submit", (event) => {
  event.preventDefault();
  me = Object.fromEntries(new FormData(join));
  lines.replaceChildren();
  enter();
});
say.addEventListener("submit", (event) => {
  event.preventDefault();
  socket.send(`say ${new FormData(say).get("text")}`);
  say.reset();
});
connect(0);
