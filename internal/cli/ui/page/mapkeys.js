// Moves the focus in the map with the arrow keys, so that the map is one stop for the Tab key. A slash focuses the filter.

addEventListener('keydown', (event) => {
  if (event.altKey || event.ctrlKey || event.metaKey) return;
  const {key, target} = event;
  let next;
  if (key === '/' && target.id !== 'filter') next = document.getElementById('filter');
  else if (target.matches('.cell')) next = neighbour([...document.querySelectorAll('.cell')], target, key);
  if (next) {
    event.preventDefault();
    next.focus();
  }
});

function neighbour(cells, cell, key) {
  switch (key) {
    case 'ArrowLeft': return cells[cells.indexOf(cell) - 1];
    case 'ArrowRight': return cells[cells.indexOf(cell) + 1];
    case 'ArrowUp': return nearest(cells, cell, -1);
    case 'ArrowDown': return nearest(cells, cell, 1);
    case 'Home': return cells[0];
    case 'End': return cells.at(-1);
  }
}

// nearest returns the closest cell above or below.
function nearest(cells, cell, direction) {
  const origin = cell.getBoundingClientRect();
  let best, shortest = Infinity;
  for (const other of cells) {
    const {x, y} = other.getBoundingClientRect();
    const distance = Math.hypot(x - origin.x, y - origin.y);
    if ((y - origin.y) * direction > 0 && distance < shortest) [best, shortest] = [other, distance];
  }
  return best;
}
