// The view is in the URL's fragment, so that every state can be reloaded:
//
//   #/?topic=pay&health=u&from=orders/0&to=orders/99    the overview, with the map's filters and range
//   #/partitions/orders/0                               one partition

export function currentRoute() {
  const [, path, query] = location.hash.match(/^#?([^?]*)\??(.*)$/s);
  // A topic's name has no character that needs encoding.
  return {partition: path.match(/^\/partitions\/([\w.-]+\/\d+)$/)?.[1], options: Object.fromEntries(new URLSearchParams(query))};
}

export function overviewLink(options = {}) {
  const query = new URLSearchParams(Object.entries(options).filter(([, value]) => value));
  return query.size ? `#/?${query}` : '#/';
}

export const keyOf = ({topic, index}) => `${topic}/${index}`;
export const partitionLink = (partition) => `#/partitions/${keyOf(partition)}`;
