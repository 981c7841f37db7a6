// Arranges any number of partitions into a bounded number of cells. If there are too many, a cell stands for a range and
// shows the worst state in it, so that 1 offline partition among 100,000 is as visible as 1 among 10.

import {states} from './health.js';
import {keyOf} from './route.js';

// With more topics than this, a block has a range of topics instead of one.
const maxTopicBlocks = 48;
const cellsPerRangeBlock = 40;

const byLetter = new Map(states.map((state) => [state.letter, state]));

// decode expands the runs of overview.go into {topic, index, state}.
export function decode(map) {
  const partitions = [];
  for (const {topic, runs} of map) {
    let index = 0;
    for (const [, length, letter] of runs.matchAll(/(\d+)(\D)/g)) {
      for (const end = index + Number(length); index < end; index++) partitions.push({topic, index, state: byLetter.get(letter)});
    }
  }
  return partitions;
}

// within returns the partitions in a range whose topic contains a text. An end that no longer exists is open.
export function within(partitions, {topic = '', from, to}) {
  const find = (key) => (key ? partitions.findIndex((p) => key.startsWith(p.topic) && keyOf(p) === key) : -1);
  const range = partitions.slice(Math.max(0, find(from)), find(to) + 1 || undefined);
  const wanted = topic.trim().toLowerCase();
  return wanted ? range.filter((p) => p.topic.toLowerCase().includes(wanted)) : range;
}

// tally returns [state, count] for the states that occur, the most severe first.
export function tally(partitions) {
  const counts = new Map();
  for (const {state} of partitions) counts.set(state, (counts.get(state) ?? 0) + 1);
  return states.filter((state) => counts.has(state)).map((state) => [state, counts.get(state)]);
}

// layOut returns blocks of cells, where a cell is a list of at most perCell partitions.
export function layOut(partitions, maxCells) {
  const perCell = Math.ceil(partitions.length / maxCells);
  const topics = Map.groupBy(partitions, (p) => p.topic);
  const byTopic = topics.size <= maxTopicBlocks;
  const blocks = byTopic ? [...topics.values()] : chunks(partitions, perCell * cellsPerRangeBlock);
  return {perCell, byTopic, blocks: blocks.map((block) => chunks(block, perCell))};
}

function chunks(list, size) {
  return Array.from({length: Math.ceil(list.length / size)}, (_, i) => list.slice(i * size, (i + 1) * size));
}
