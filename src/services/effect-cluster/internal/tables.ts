/**
 * The state of the messages of an Effect cluster: the requests, and their indexes.
 *
 * Each request is in one location:
 *
 * ```
 * unfinished --final reply--> finished --room is needed--> recent --time, or no reserve--> removed
 *                              ^    |                |--> results: an ended workflow --time--> removed
 *                              |    |                \--> early: a signal whose workflow has not started
 *                              |    v
 *                               held: an open workflow needs it
 * ```
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import type { Draft } from "../../../core/PersistentMap.js"
import { PersistentMap } from "../../../core/PersistentMap.js"
import { digestBytes, Digests, type DigestState } from "./digests.js"

/** `sequence` is the number of a chunk, or undefined for the final reply. `body` is the encoded reply. */
export interface Reply {
  readonly id: string
  readonly sequence: number | undefined
  readonly isAcknowledged: boolean
  readonly body: string
}

/** An acknowledgement or an interruption on its way to the entity. `at` is the revision at which it was saved. */
export interface Control {
  readonly kind: "AckChunk" | "Interrupt"
  readonly at: number
  readonly envelope: string
}

/** What the sender says about a request. `heldBy` is the workflow to which it belongs. */
export interface Sent {
  readonly shard: string
  readonly address: string
  readonly envelope: string
  readonly key: string | undefined
  readonly deliverAt: number | undefined
  readonly heldBy: string | undefined
}

/**
 * - `at`: the revision at which the request was saved. Requests are delivered in this order.
 * - `since`: the revision at which its delivery became due. A reset of the request changes it.
 * - `replies`: the last acknowledged chunk, later ones, and the final reply.
 * - `controls`: at most one of each kind.
 * - `place`: its place in its queue, or in the last one. Undefined while it is unfinished.
 */
export interface Request extends Sent {
  readonly at: number
  readonly since: number
  readonly replies: ReadonlyArray<Reply>
  readonly controls: ReadonlyArray<Control>
  readonly isSuspended: boolean
  readonly place: number | undefined
}

export type Ids = PersistentMap<true>

/** A part of the text of a large request or reply. `at` is the revision at which it was saved. */
export interface Part {
  readonly at: number
  readonly text: string
}

/** The places of a queue are above `oldest`, and up to `newest`. */
export interface Span {
  readonly oldest: number
  readonly newest: number
  readonly bytes: number
}

/**
 * The state of format 2. `unfinished` has request ids by shard, `addresses` by entity, `keys` by primary key, and
 * `finished` by place. `bytes` is the size that `maxBytes` limits.
 */
export interface FirstState extends Span {
  readonly revision: number
  readonly requests: PersistentMap<Request>
  readonly keys: PersistentMap<string>
  readonly unfinished: PersistentMap<Ids>
  readonly addresses: PersistentMap<Ids>
  readonly finished: PersistentMap<string>
}

/**
 * The state of format 3.
 *
 * - `reserve`: the maximum size of `recent`. It is 0 until the command `Upgrade`, and until then
 *   the other fields are empty.
 * - `holds`: the requests that each open workflow needs. `holders` is its inverse.
 * - `parts`: those of the messages that are not complete yet, by message and number. They have `partBytes`.
 */
export interface SecondState extends FirstState {
  readonly reserve: number
  readonly recentSpan: Span
  readonly resultSpan: Span
  readonly earlySpan: Span
  readonly recent: PersistentMap<string>
  readonly results: PersistentMap<string>
  readonly early: PersistentMap<string>
  readonly holds: PersistentMap<Ids>
  readonly holders: PersistentMap<Ids>
  readonly parts: PersistentMap<Part>
  readonly partBytes: number
}

export interface State extends SecondState, DigestState {
  /** The newest place of `early` at the end of each recent day, the latest first. */
  readonly earlyDays: ReadonlyArray<number>
  readonly inherited: Inherited | undefined
}

/** The revision of the first command `Inherit`, and `hasEarlierWork` at that time. */
export interface Inherited {
  readonly at: number
  readonly hasWork: boolean
}

const noSpan: Span = { oldest: 0, newest: 0, bytes: 0 }

export const initial: State = {
  ...noSpan,
  revision: 0,
  requests: PersistentMap.empty(),
  keys: PersistentMap.empty(),
  unfinished: PersistentMap.empty(),
  addresses: PersistentMap.empty(),
  finished: PersistentMap.empty(),
  reserve: 0,
  recentSpan: noSpan,
  resultSpan: noSpan,
  earlySpan: noSpan,
  recent: PersistentMap.empty(),
  results: PersistentMap.empty(),
  early: PersistentMap.empty(),
  holds: PersistentMap.empty(),
  holders: PersistentMap.empty(),
  parts: PersistentMap.empty(),
  partBytes: 0,
  earlyDays: [],
  inherited: undefined,
  minute: 0,
  generations: [],
  buckets: PersistentMap.empty(),
  keyBytes: 0,
  keyMinutes: 60
}

/** Whether Effect 3 has stored a request of a workflow, or has evicted any request with a key. */
export const hasEarlierWork = ({ addresses, generations, inherited }: State): boolean =>
  inherited?.hasWork ??
    (generations.length > 0 || Array.from(addresses).some(([name]) => name.startsWith("Workflow%2F")))

export const isFinished = ({ place }: Request): boolean => place !== undefined

/** The size of a request without its texts: ids, indexes, and the lengths of its fields. */
const overhead = 200

const textBytes = (text: string | undefined): number => text === undefined ? 0 : Buffer.byteLength(text)

export const sizeOf = ({ address, controls, envelope, heldBy, key, replies }: Request): number => {
  let bytes = overhead + textBytes(envelope) + 2 * (textBytes(key) + textBytes(address)) + textBytes(heldBy)
  for (const { body } of replies) bytes += 50 + textBytes(body)
  for (const control of controls) bytes += 20 + textBytes(control.envelope)
  return bytes
}

/** The size of the whole state. */
export const totalBytes = ({ bytes, earlySpan, generations, partBytes, recentSpan, resultSpan }: State): number =>
  bytes + recentSpan.bytes + resultSpan.bytes + earlySpan.bytes + partBytes + digestBytes({ generations })

/** Request ids in the order in which they entered. */
export class Queue {
  oldest: number
  newest: number
  bytes: number
  readonly ids: Draft<string>

  constructor({ bytes, newest, oldest }: Span, ids: PersistentMap<string>) {
    this.oldest = oldest
    this.newest = newest
    this.bytes = bytes
    this.ids = PersistentMap.draft(ids)
  }

  get span(): Span {
    return { oldest: this.oldest, newest: this.newest, bytes: this.bytes }
  }

  has(id: string, { place }: Request): boolean {
    return this.ids.size > 0 && this.ids.get(String(place)) === id
  }

  /** The oldest id, if its place is at most `last`. The caller must move or remove that request. */
  next(last = this.newest): string | undefined {
    while (this.ids.size > 0 && this.oldest < last) {
      const id = this.ids.get(String(++this.oldest))
      if (id !== undefined) return id
    }
    return undefined
  }
}

export type Location = Queue | "unfinished" | "held"

/** A state while commands change it. Its methods keep the indexes and the sizes. */
export class Tables {
  revision: number
  reserve: number
  earlyDays: ReadonlyArray<number>
  inherited: Inherited | undefined
  readonly requests: Draft<Request>
  readonly keys: Draft<string>
  readonly addresses: Draft<Ids>
  readonly holds: Draft<Ids>
  readonly holders: Draft<Ids>
  /** Its `bytes` also count the unfinished and the held requests. */
  readonly finished: Queue
  readonly recent: Queue
  readonly results: Queue
  readonly early: Queue
  readonly digests: Digests
  private readonly unfinished: Draft<Ids>
  private readonly parts: Draft<Part>
  private partBytes: number

  constructor(state: State) {
    this.revision = state.revision
    this.reserve = state.reserve
    this.earlyDays = state.earlyDays
    this.inherited = state.inherited
    this.requests = PersistentMap.draft(state.requests)
    this.keys = PersistentMap.draft(state.keys)
    this.unfinished = PersistentMap.draft(state.unfinished)
    this.addresses = PersistentMap.draft(state.addresses)
    this.holds = PersistentMap.draft(state.holds)
    this.holders = PersistentMap.draft(state.holders)
    this.parts = PersistentMap.draft(state.parts)
    this.partBytes = state.partBytes
    this.finished = new Queue(state, state.finished)
    this.recent = new Queue(state.recentSpan, state.recent)
    this.results = new Queue(state.resultSpan, state.results)
    this.early = new Queue(state.earlySpan, state.early)
    this.digests = new Digests(state, () => this.reserve)
  }

  finish(): State {
    return {
      oldest: this.finished.oldest,
      newest: this.finished.newest,
      bytes: this.bytes,
      revision: this.revision,
      requests: this.requests.finish(),
      keys: this.keys.finish(),
      unfinished: this.unfinished.finish(),
      addresses: this.addresses.finish(),
      finished: this.finished.ids.finish(),
      reserve: this.reserve,
      recentSpan: this.recent.span,
      resultSpan: this.results.span,
      earlySpan: this.early.span,
      recent: this.recent.ids.finish(),
      results: this.results.ids.finish(),
      early: this.early.ids.finish(),
      holds: this.holds.finish(),
      holders: this.holders.finish(),
      parts: this.parts.finish(),
      partBytes: this.partBytes,
      earlyDays: this.earlyDays,
      inherited: this.inherited,
      minute: this.digests.minute,
      generations: this.digests.generations,
      buckets: this.digests.buckets.finish(),
      keyBytes: this.digests.keyBytes,
      keyMinutes: this.digests.keyMinutes
    }
  }

  /** The size that `maxBytes` limits. */
  get bytes(): number {
    return this.finished.bytes
  }

  get isUpgraded(): boolean {
    return this.reserve > 0
  }

  /** Whether the keys of evicted requests and all early signals are kept. Format 3 drops them. */
  get remembers(): boolean {
    return this.digests.minute > 0
  }

  byKey(key: string | undefined): Request | undefined {
    const id = key === undefined ? undefined : this.keys.get(key)
    return id === undefined ? undefined : this.requests.get(id)
  }

  /** Whether a workflow is running or suspended. */
  isOpen(workflow: string | undefined): boolean {
    const run = this.byKey(workflow)
    return run !== undefined && (run.isSuspended || !isFinished(run))
  }

  hasUnfinished(address: string): boolean {
    for (const [id] of this.addresses.get(address) ?? []) if (!isFinished(this.requests.get(id)!)) return true
    return false
  }

  locationOf(id: string, request: Request): Location {
    if (!isFinished(request)) return "unfinished"
    if (this.finished.has(id, request)) return this.finished
    if (this.recent.has(id, request)) return this.recent
    if (this.results.has(id, request)) return this.results
    return this.early.has(id, request) ? this.early : "held"
  }

  insert(id: string, request: Request): void {
    this.enter(id, request, "unfinished")
    add(this.addresses, request.address, id)
    if (request.key !== undefined) this.keys.set(request.key, id)
  }

  /** Changes a request in its location. */
  update(id: string, before: Request, after: Request): void {
    this.accountOf(this.locationOf(id, before)).bytes += sizeOf(after) - sizeOf(before)
    this.requests.set(id, after)
  }

  /** Changes a request, and moves it to the end of a location. The change may remove its key. */
  move(id: string, before: Request, to: Location, after = before): void {
    this.leave(id, before)
    if (after.key === undefined) this.dropKey(id, before)
    this.enter(id, after, to)
  }

  remove(id: string): void {
    const request = this.requests.get(id)
    if (request === undefined) return
    this.leave(id, request)
    this.requests.delete(id)
    drop(this.addresses, request.address, id)
    this.dropKey(id, request)
    for (const [workflow] of this.holders.get(id) ?? []) this.release(workflow, id)
  }

  hold(workflow: string, id: string): void {
    if (this.holders.get(id)?.has(workflow) === true) return
    add(this.holds, workflow, id)
    add(this.holders, id, workflow)
    this.finished.bytes += holdBytes(workflow)
  }

  release(workflow: string, id: string): void {
    drop(this.holds, workflow, id)
    drop(this.holders, id, workflow)
    this.finished.bytes -= holdBytes(workflow)
  }

  putPart(name: string, text: string): void {
    this.takePart(name)
    this.parts.set(name, { at: this.revision, text })
    this.partBytes += textBytes(text)
  }

  takePart(name: string): string | undefined {
    const text = this.parts.get(name)?.text
    this.parts.delete(name)
    this.partBytes -= textBytes(text)
    return text
  }

  /** Removes the parts that were saved up to a revision. */
  dropParts(revision: number): void {
    for (const [name, { at }] of this.parts.finish()) if (at <= revision) this.takePart(name)
  }

  private enter(id: string, request: Request, location: Location): void {
    let { place } = request
    if (location === "unfinished") {
      place = undefined
      add(this.unfinished, request.shard, id)
    } else if (location !== "held") location.ids.set(String(place = ++location.newest), id)
    this.accountOf(location).bytes += sizeOf(request)
    this.requests.set(id, place === request.place ? request : { ...request, place })
  }

  private leave(id: string, request: Request): void {
    const location = this.locationOf(id, request)
    if (location === "unfinished") drop(this.unfinished, request.shard, id)
    else if (location !== "held") location.ids.delete(String(request.place))
    this.accountOf(location).bytes -= sizeOf(request)
  }

  private accountOf(location: Location): Queue {
    return location instanceof Queue ? location : this.finished
  }

  private dropKey(id: string, { key }: Request): void {
    if (key !== undefined && this.keys.get(key) === id) this.keys.delete(key)
  }
}

const holdBytes = (workflow: string): number => 50 + 2 * textBytes(workflow)

const add = (index: Draft<Ids>, key: string, id: string): void =>
  index.set(key, (index.get(key) ?? PersistentMap.empty<true>()).set(id, true))

const drop = (index: Draft<Ids>, key: string, id: string): void => {
  const ids = index.get(key)?.delete(id)
  if (ids === undefined || ids.size === 0) index.delete(key)
  else index.set(key, ids)
}
