// Figures as text. The control protocol gives a negative number for an unknown one.

const UNKNOWN = "–";
const JSON_CHARACTERS_MAX = 100_000;
/** @type {[string, number][]} */
const UNITS = [["d", 86_400_000], ["h", 3_600_000], ["min", 60_000], ["s", 1000], ["ms", 1]];

/** @param {number} value */
export function count(value) {
  if (value < 0) return UNKNOWN;
  return value.toLocaleString("en", { maximumFractionDigits: value < 10 ? 1 : 0 });
}

/** "1 job", "2 deliveries". @param {number} value @param {string} noun */
export const plural = (value, noun) => `${count(value)} ${value === 1 ? noun : `${noun.replace(/y$/, "ie")}s`}`;

/** @param {number} ms */
export function duration(ms) {
  if (ms <= 0) return ms < 0 ? UNKNOWN : "0 ms";
  const [unit, size] = UNITS.find(([, one]) => ms >= one) ?? ["µs", 0.001];
  return `${count(ms / size)} ${unit}`;
}

/** The local time, with the date unless it is today. @param {number} unixMs */
export function clock(unixMs) {
  const time = new Date(unixMs);
  const isToday = time.toDateString() === new Date().toDateString();
  return isToday ? time.toLocaleTimeString("en-GB") : time.toLocaleString("sv");
}

/** A code such as `store_slow`, in words. @param {string} code */
export const words = (code) => code.replaceAll("_", " ");

/** A command that is safe to paste into a shell. @param {...string} parts */
export function command(...parts) {
  const quoted = parts.map((part) =>
    /^[\w./:=@-]+$/.test(part) ? part : `'${part.replaceAll("'", "'\\''")}'`);
  return ["troupe", ...quoted].join(" ");
}

/**
 * Indents JSON, or one field of it, and keeps every digit of its numbers.
 * @param {string} json @param {string} [field]
 */
export function indented(json, field) {
  // While it is parsed, each text and number is a text that begins with its sort.
  const token = /"(?:[^"\\]+|\\.)*"|-?\d[\d.eE+-]*/g;
  const value = JSON.parse(
    json.replace(token, (one) => (one.startsWith('"') ? `"t${one.slice(1)}` : `"n${one}"`)));
  const text = JSON.stringify(field ? value[`t${field}`] : value, null, 2)
    .replace(token, (one) => (one[1] === "t" ? `"${one.slice(2)}` : one.slice(2, -1)));
  const left = text.length - JSON_CHARACTERS_MAX;
  return left > 0 ? `${text.slice(0, -left)}\n… and ${count(left)} more characters` : text;
}
