// Numbers, sizes and times as text. An unknown value is a dash.

export const none = '–';

const grouped = new Intl.NumberFormat('en-US', {maximumFractionDigits: 0});
const tenths = new Intl.NumberFormat('en-US', {maximumFractionDigits: 1});
const short = new Intl.NumberFormat('en-US', {notation: 'compact', maximumSignificantDigits: 3});
const cents = new Intl.NumberFormat('en-US', {minimumFractionDigits: 2, maximumFractionDigits: 2});
const orNone = (format) => (value) => (value === undefined || value === null ? none : format(value));

export const number = orNone(grouped.format);
export const money = orNone(cents.format);
export const compact = orNone((n) => (n < 10 ? tenths : n < 1000 ? grouped : short).format(n));
export const count = (n, noun) => `${number(n)} ${noun}${n === 1 ? '' : 's'}`;
export const ids = (list) => (list?.length ? list.join(', ') : none);

export const bytes = orNone((n) => {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  let unit = 0;
  for (; n >= 1000 && unit < units.length - 1; unit++) n /= 1024;
  return `${n.toFixed(unit > 0 && n < 100 ? 1 : 0)} ${units[unit]}`;
});

export const byteRate = orNone((n) => `${bytes(n)}/s`);

export const duration = orNone((millis) => {
  const seconds = millis / 1000;
  if (seconds < 1) return `${Math.round(millis)} ms`;
  if (seconds < 120) return `${Math.floor(seconds)} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86400)} d`;
});

export const clock = (time) => new Date(time).toLocaleTimeString('en-GB');
export const sentence = (text) => text.charAt(0).toUpperCase() + text.slice(1) + (/[.:]$/.test(text) ? '' : '.');
export const percent = (part, whole) => `${(whole > 0 ? Math.min(100, Math.max(0, (100 * part) / whole)) : 0).toFixed(2)}%`;
