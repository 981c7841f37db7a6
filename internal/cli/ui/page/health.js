// The states of a partition, the most severe first. Each has a glyph, so that colour is never the only signal.
// The letters are those of overview.go.

export const states = [
  {letter: 'o', name: 'Offline', label: 'Offline', tone: 'critical', glyph: '×'},
  {letter: 'm', name: 'UnderMinISR', label: 'Below min ISR', tone: 'bad', glyph: '!'},
  {name: 'WritesFailing', label: 'Writes failing', tone: 'bad', glyph: '!'},
  {letter: 'c', name: 'Corrupt', label: 'Corrupt', tone: 'odd', glyph: '#'},
  {letter: 'u', name: 'UnderReplicated', label: 'Under-replicated', tone: 'warn', glyph: '−'},
  {letter: 'r', name: 'Reassigning', label: 'Reassigning', tone: 'info', glyph: '»'},
  {letter: 'x', name: 'Unknown', label: 'Unknown', tone: 'idle', glyph: '?'},
  {letter: 'h', name: 'Healthy', label: 'Healthy', tone: 'ok', glyph: '✓'},
];

export const healthy = states.at(-1);

export function stateOf({health, adding, removing}) {
  const name = health === 'Healthy' && (adding || removing) ? 'Reassigning' : health;
  return states.find((state) => state.name === name);
}

// The states of a ReplicaSet.
export const verdicts = {
  Healthy: healthy,
  Degraded: {label: 'Degraded', tone: 'warn', glyph: '−'},
  Unavailable: {label: 'Unavailable', tone: 'bad', glyph: '!'},
  Unknown: {label: 'Unknown', tone: 'idle', glyph: '?'},
  Hibernated: {label: 'Hibernated', tone: 'idle', glyph: 'z'},
};
