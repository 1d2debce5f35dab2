/**
 * The identities of disks and clusters, and the rules that compare them. A *position* is a sequence number of a journal.
 *
 * A disk lists its lifetimes. A peer keeps a *mark*: the lifetime and the position at which it last saw the disk. Only
 * durable positions are shown, so a disk that does not contain a mark has lost something that it had stored.
 *
 * @internal
 */

/** The time from one open of a journal to the next. */
export interface Lifetime {
  /** Random, so that two starts from one copy differ. */
  readonly id: number
  /** The position at the open. */
  readonly start: number
}

/** The random numbers of the disks with which a cluster began. Empty if they are unknown. */
export type History = ReadonlyArray<number>

export interface Disk {
  readonly id: number
  /** Grows when a disk replaces what peers remember. Marks of earlier generations no longer count. */
  readonly generation: number
  /** The other disks whose marks it replaces. */
  readonly replaced: ReadonlyArray<number>
  /** Whether it had data without an identity. Journals before format 4 have none. */
  readonly isAdopted: boolean
  /** The latest lifetimes, the oldest first. Never empty. */
  readonly lifetimes: ReadonlyArray<Lifetime>
  readonly history: History
}

/** What a node says of itself. */
export interface Description extends Disk {
  readonly position: number
  /** Whether it waits for its admission. It promises nothing meanwhile, so peers keep the mark of its predecessor. */
  readonly isWaiting: boolean
  /** The history that its protocol keeps. A node with such a history has no other. */
  readonly declared: History
}

export interface Mark {
  readonly disk: number
  readonly generation: number
  /** The predecessors of the disk. Its successor inherits them, because an older peer may remember one. */
  readonly replaced: ReadonlyArray<number>
  readonly lifetime: number
  readonly position: number
}

/** The id of all disks of which peers expect no memory. */
export const volatile = 0

const maxLifetimes = 16
const maxHistory = 256

export const newDisk = (id: number, lifetime: Lifetime, isAdopted: boolean): Disk => ({
  id,
  generation: 0,
  replaced: [],
  isAdopted,
  lifetimes: [lifetime],
  history: []
})

/** A lifetime that no peer has seen joins the next one, so that a loop of restarts displaces no other. */
export const opened = (disk: Disk, lifetime: Lifetime, wasShown = true): Disk => ({
  ...disk,
  lifetimes: wasShown
    ? [...disk.lifetimes.slice(1 - maxLifetimes), lifetime]
    : [...disk.lifetimes.slice(0, -1), { id: lifetime.id, start: disk.lifetimes.at(-1)!.start }]
})

export const lifetimeOf = ({ lifetimes }: Disk): number => lifetimes.at(-1)!.id

export const markOf = (node: Description): Mark => ({
  disk: node.id,
  generation: node.generation,
  replaced: node.replaced,
  lifetime: lifetimeOf(node),
  position: node.position
})

/** Whether a disk has everything that a peer has seen under its name. */
export const contains = (disk: Disk, mark: Mark): boolean => {
  const { lifetimes } = disk
  const isBefore = mark.position <= lifetimes[0]!.start
  if (mark.disk !== disk.id) return mark.generation < disk.generation && disk.replaced.includes(mark.disk)
  if (mark.generation < disk.generation || disk.id === volatile) return true
  const index = lifetimes.findIndex(({ id }) => id === mark.lifetime)
  return index < 0 ? isBefore : mark.position <= (lifetimes[index + 1]?.start ?? Infinity)
}

export const isOtherDisk = (disk: Disk, mark: Mark | undefined): boolean =>
  mark !== undefined && mark.disk !== disk.id && !contains(disk, mark)

/** Whether a disk has data of no known cluster, in the place of the disk that a peer remembers. */
export const isOfUnknownOrigin = (node: Description, mark: Mark | undefined): boolean =>
  node.isAdopted && !node.isWaiting && node.history.length + node.declared.length === 0 && isOtherDisk(node, mark)

const overlap = (one: History, other: History): boolean => one.some((number) => other.includes(number))

export const areApart = (one: History, other: History): boolean =>
  one.length > 0 && other.length > 0 && !overlap(one, other)

/** Whether the histories show that two nodes belong to one cluster. */
export const areTogether = (one: Description, other: Description): boolean =>
  overlap(one.history, other.history) || overlap(one.declared, other.declared)

/**
 * Whether a node has begun with a majority that does not include `other`, although `other` remembers another disk under
 * its name. The memory of `other` is then that of another cluster. `mark` is what it remembers.
 */
export const hasBegunWithout = (node: Description, other: Description, mark: Mark | undefined): boolean =>
  node.history.length > 0 && !areTogether(node, other) && isOtherDisk(node, mark)

/** Whether a peer has no history from before this disk. */
export const isCofounder = (own: Disk, { history }: Disk): boolean => history.length === 0 || history.includes(own.id)

/**
 * Returns the history for a node that has none, from the members that have answered. It takes one on which more than
 * `liars` agree. Otherwise it begins one with more than half of the `others`, so all histories of a cluster overlap.
 */
export const historyFrom = (own: Disk, answered: ReadonlyArray<Disk>, others: number, liars: number): History => {
  // the shortest first, so that a long lie displaces nothing
  const histories = answered.map(({ history }) => history).sort((a, b) => a.length - b.length)
  for (const number of new Set(histories.flatMap((history) => history.slice(0, maxHistory)))) {
    const agreeing = histories.filter((history) => history.includes(number))
    if (agreeing.length > liars) return [...new Set(agreeing.flat())].slice(0, maxHistory)
  }
  const founders = answered.filter((peer) => isCofounder(own, peer))
  return 2 * founders.length > others ? [own, ...founders].map(({ id }) => id) : []
}
