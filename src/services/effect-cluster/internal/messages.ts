/**
 * The durable messages of an Effect cluster, as a replicated state machine.
 *
 * A request is unfinished until it has its final reply. Finished requests are kept for callers that repeat them with
 * the same primary key, as long as `eviction.ts` allows.
 *
 * Stored logs must replay with their old results. So the machine has the rules of format 2 (release 0.2.0) until the
 * command `Upgrade`, and those of format 3 until the first `Tick`. Until `KeepKeys`, it may drop a primary key after an
 * hour. These are commands and not a `version`, because over PBFT version 1 stays in force.
 *
 * @internal
 */
import * as Eviction from "./eviction.js"
import type { Control, Request, Sent, State } from "./tables.js"
import { hasEarlierWork, isFinished, sizeOf, Tables, totalBytes } from "./tables.js"
import { isRun, isSignal, runsOnce, storedParentOf } from "./workflows.js"

export { initial, type State } from "./tables.js"

/** A new request. */
export interface Content extends Sent {
  readonly id: string
  readonly maxBytes: number
}

/** Who has sent a request. `parent` is a workflow, and `sender` the address of an entity. */
export interface Origin {
  readonly parent: string | undefined
  readonly sender: string | undefined
}

export interface Submit extends Content, Origin {
  readonly _tag: "Submit"
}

export interface Reply {
  readonly _tag: "Reply"
  readonly id: string
  readonly reply: string
  readonly sequence: number | undefined
  readonly isSuspended: boolean
  readonly body: string
  readonly maxBytes: number
}

/** A command with a text of the user. */
export type Store = Submit | Reply

export type Command =
  /** `Submit` in a log of format 2. It is no longer written. */
  | ({ readonly _tag: "Save" } & Content)
  /** `reply` is the acknowledged chunk. */
  | {
    readonly _tag: "Control"
    readonly id: string
    readonly kind: Control["kind"]
    readonly reply: string | undefined
    readonly envelope: string
  }
  | Reply
  /** Removes the replies of a request, and delivers it again. */
  | { readonly _tag: "Reset"; readonly id: string }
  /** Removes all requests of an entity. */
  | { readonly _tag: "Clear"; readonly address: string }
  /** Puts the rules of format 3 in force, and sets the size of the reserve. */
  | { readonly _tag: "Upgrade"; readonly reserve: number }
  | Submit
  /** Removes evicted requests and results up to a place in their queues, and abandoned parts up to a revision. */
  | { readonly _tag: "Sweep"; readonly place: number; readonly resultPlace: number; readonly revision: number }
  /** A part of the envelope or the body of a message that is too large for one command. */
  | { readonly _tag: "Part"; readonly message: string; readonly number: number; readonly text: string }
  /** Executes a command whose text is empty with the text of its parts. */
  | { readonly _tag: "Join"; readonly count: number; readonly command: Store }
  /** A minute has passed since its sender saw the minute before. Minute 1 puts the present rules in force. */
  | { readonly _tag: "Tick"; readonly minute: number }
  /** Sets the space for the primary keys of evicted requests, and their lifetime. */
  | { readonly _tag: "KeepKeys"; readonly bytes: number; readonly minutes: number }
  /** Precedes the first message of Effect 4. */
  | { readonly _tag: "Inherit" }
  /** `Reset`, if this is still the last reply of the request. */
  | { readonly _tag: "ResetIf"; readonly id: string; readonly reply: string }
  /** Removes finished requests with their keys, if these are still their last replies. */
  | { readonly _tag: "Delete"; readonly replies: ReadonlyArray<{ readonly id: string; readonly reply: string }> }

export type CommandOf<Tag extends Command["_tag"]> = Extract<Command, { readonly _tag: Tag }>

/**
 * `Replied`: the request already has a final reply, or a chunk with this number. `Incomplete`: a sweep has removed parts
 * of the message. `Evicted`: a request with this primary key has finished, and its reply is gone. `SignalsDropped`: old
 * signals have made room, and the command must be repeated.
 */
export type Result =
  | { readonly _tag: "Done" }
  | { readonly _tag: "Duplicate"; readonly original: string; readonly reply: string | undefined }
  | { readonly _tag: "Full"; readonly bytes: number }
  | { readonly _tag: "Replied" }
  | { readonly _tag: "Incomplete" }
  | { readonly _tag: "Evicted" }
  | { readonly _tag: "TooManyKeys" }
  | { readonly _tag: "TooManySignals" }
  | { readonly _tag: "SignalsDropped"; readonly count: number; readonly key: string }
  | { readonly _tag: "Deleted"; readonly count: number }

export const apply = (state: State, command: Command): readonly [State, Result] => {
  const tables = new Tables(state)
  const result = execute(tables, command)
  return [tables.finish(), result]
}

export const applyAll = (
  state: State,
  commands: ReadonlyArray<Command>
): readonly [State, ReadonlyArray<Result>] => {
  const tables = new Tables(state)
  const results = commands.map((command) => execute(tables, command))
  return [tables.finish(), results]
}

const done: Result = { _tag: "Done" }
const replied: Result = { _tag: "Replied" }
const none: ReadonlyArray<never> = []

const execute = (tables: Tables, command: Command): Result => {
  tables.revision++
  switch (command._tag) {
    case "Save":
      return submit(tables, command, {
        parent: tables.isUpgraded ? storedParentOf(command) : undefined,
        sender: undefined
      })
    case "Submit":
      return submit(tables, command, command)
    case "Control":
      return control(tables, command)
    case "Reply":
      return reply(tables, command)
    case "Reset":
      return reset(tables, command.id)
    case "Clear":
      return clear(tables, command.address)
    case "Upgrade":
      if (!tables.isUpgraded) Eviction.adopt(tables)
      tables.reserve = Math.max(1, command.reserve)
      return done
    case "Sweep":
      Eviction.sweep(tables, tables.recent, command.place)
      Eviction.sweep(tables, tables.results, command.resultPlace)
      tables.dropParts(command.revision)
      return done
    case "Part":
      tables.putPart(`${command.message} ${command.number}`, command.text)
      return done
    case "Join":
      return join(tables, command)
    case "Tick":
      if (tables.isUpgraded) Eviction.tick(tables, command.minute)
      return done
    case "KeepKeys":
      tables.digests.keyBytes = Math.max(1, command.bytes)
      tables.digests.keyMinutes = command.minutes
      return done
    case "Inherit":
      tables.inherited ??= { at: tables.revision, hasWork: hasEarlierWork(tables.finish()) }
      return done
    case "ResetIf":
      return isLastReply(tables, command) ? reset(tables, command.id) : done
    case "Delete": {
      const deleted = command.replies.filter((one) => isLastReply(tables, one) && !isNeeded(tables, one.id))
      for (const { id } of deleted) tables.remove(id)
      return { _tag: "Deleted", count: deleted.length }
    }
  }
}

/** The id of the request or the reply that a command stores. */
export const messageOf = (command: Store): string => command._tag === "Submit" ? command.id : command.reply

export const textOf = (command: Store): string => command._tag === "Submit" ? command.envelope : command.body

export const withText = (command: Store, text: string): Store =>
  command._tag === "Submit" ? { ...command, envelope: text } : { ...command, body: text }

const join = (tables: Tables, { command, count }: CommandOf<"Join">): Result => {
  const parts = Array.from({ length: count }, (_, number) => tables.takePart(`${messageOf(command)} ${number}`))
  if (parts.includes(undefined)) return { _tag: "Incomplete" }
  const whole = withText(command, parts.join(""))
  return whole._tag === "Submit" ? submit(tables, whole, whole) : reply(tables, whole)
}

const submit = (tables: Tables, content: Content, origin: Origin): Result => {
  const { address, deliverAt, envelope, heldBy, id, key, maxBytes, shard } = content
  const original = key === undefined ? id : tables.keys.get(key) ?? id
  const before = tables.requests.get(original)
  if (before !== undefined) {
    Eviction.keepFor(tables, origin.parent, original)
    return { _tag: "Duplicate", original, reply: before.replies.at(-1)?.body }
  }
  const request: Request = {
    at: tables.revision,
    since: tables.revision,
    shard,
    address,
    envelope,
    key,
    deliverAt,
    heldBy: heldBy ?? (key === undefined ? undefined : origin.parent),
    replies: none,
    controls: none,
    isSuspended: false,
    place: undefined
  }
  const refusal = tables.remembers ? refusalOf(tables, request, origin, maxBytes) : undefined
  if (refusal !== undefined) return refusal
  const size = sizeOf(request)
  Eviction.makeRoom(tables, maxBytes, size)
  const bytes = tables.bytes + (isRun(request) ? Eviction.excessResults(tables) : 0)
  const excess = bytes + size - maxBytes
  if (excess > 0 && excess > allowanceOf(tables, request, origin)) return { _tag: "Full", bytes }
  tables.insert(id, request)
  Eviction.keepFor(tables, origin.parent, id)
  if (isRun(request)) Eviction.open(tables, request)
  return done
}

/** Refuses a request that has run already, or that the storage could not remember. */
const refusalOf = (tables: Tables, request: Request, origin: Origin, maxBytes: number): Result | undefined => {
  if (runsOnce(request)) {
    if (tables.digests.has(request.address, request.key!)) return { _tag: "Evicted" }
    if (tables.digests.isFull && allowanceOf(tables, request, origin) === 0) return { _tag: "TooManyKeys" }
  }
  if (!Eviction.hasTooManySignals(tables, request, maxBytes) || tables.isOpen(origin.parent)) return undefined
  const dropped = Eviction.dropOldSignals(tables)
  return dropped === undefined ? { _tag: "TooManySignals" } : { _tag: "SignalsDropped", ...dropped }
}

/**
 * By how many bytes a request may exceed `maxBytes`. Work that was accepted frees its space only by finishing, so what
 * it needs for that is not refused. A refusal would also be the final result of a workflow.
 */
const allowanceOf = (tables: Tables, request: Request, { parent, sender }: Origin): number => {
  if (!tables.isUpgraded) return 0
  if (tables.isOpen(parent) || tables.isOpen(request.heldBy)) return Infinity
  // a child or a clock repeats its message to a workflow until it is stored, also if that workflow has ended
  if (request.heldBy !== undefined && !isRun(request)) return tables.reserve
  return sender !== undefined && tables.hasUnfinished(sender) ? tables.reserve : 0
}

/** A message up to this size is small. */
const smallBytes = 2_048

/** Multiples of `maxStateBytes`. A snapshot may have twice that size. */
const margins = { request: 1.2, signal: 1.4, afterSignal: 1.6 }

/**
 * The growth that counts toward `maxStateBytes`, which is `stateBytes`. A state at that limit still accepts the small
 * messages that let work end. Replies and controls are limited by the number of requests. The requests of open
 * workflows have margins above the limit. Each step toward an end has a larger one, so that no earlier step uses it up.
 */
export const growth = (state: State, command: Command, stateBytes: number): number => {
  const before = totalBytes(state)
  const bytes = totalBytes(apply(state, command)[0]) - before
  if (bytes <= 0 || command._tag === "Control" || command._tag === "Clear") return Math.min(0, bytes)
  if (command._tag === "Reply") return command.body.length <= smallBytes ? 0 : bytes
  if (command._tag !== "Submit" || command.envelope.length > smallBytes) return bytes
  const tables = new Tables(state)
  const workflow = [command.parent, command.heldBy].find((one) => tables.isOpen(one))
  if (workflow === undefined) return bytes
  if (before <= stateBytes * (isSignal(command) ? margins.signal : margins.request)) return 0
  return before <= stateBytes * margins.afterSignal && !isSignal(command) && hasSignal(tables, workflow) ? 0 : bytes
}

const hasSignal = (tables: Tables, workflow: string): boolean =>
  Array.from(tables.addresses.get(tables.byKey(workflow)!.address)!).some(([id]) => isSignal(tables.requests.get(id)!))

const control = (tables: Tables, { envelope, id, kind, reply }: CommandOf<"Control">): Result => {
  const request = tables.requests.get(id)
  if (request === undefined) return done
  const controls = isFinished(request)
    ? none
    : [...request.controls.filter((one) => one.kind !== kind), { kind, at: tables.revision, envelope }]
  const replies = kind === "Interrupt"
    ? request.replies
    : request.replies.map((one) => one.id === reply ? { ...one, isAcknowledged: true } : one)
  tables.update(id, request, { ...request, replies, controls })
  return done
}

const reply = (tables: Tables, { body, id, isSuspended, maxBytes, reply, sequence }: Reply): Result => {
  const request = tables.requests.get(id)
  // the entity was cleared while it handled the request; or the reply is repeated
  if (request === undefined || request.replies.some((one) => one.id === reply)) return done
  if (isFinished(request)) return replied
  const last = request.replies.at(-1)
  if (sequence !== undefined && last?.sequence !== undefined && sequence <= last.sequence) return replied
  const replies = [
    ...request.replies.filter((one) => !one.isAcknowledged),
    { id: reply, sequence, isAcknowledged: false, body }
  ]
  if (sequence !== undefined) {
    tables.update(id, request, { ...request, replies })
    return done
  }
  if (isRun(request) && !isSuspended) Eviction.close(tables, request.key!)
  const queue = tables.remembers && Eviction.isEarly(tables, request) ? tables.early : tables.finished
  tables.move(id, request, queue, { ...request, replies, controls: none, isSuspended })
  Eviction.makeRoom(tables, maxBytes)
  return done
}

const isLastReply = (tables: Tables, { id, reply }: { readonly id: string; readonly reply: string }): boolean =>
  tables.requests.get(id)?.replies.at(-1)?.id === reply

/** Whether a request is unfinished, or an open workflow may repeat it. */
const isNeeded = (tables: Tables, id: string): boolean => {
  const request = tables.requests.get(id)!
  return !isFinished(request) || tables.isOpen(request.heldBy) || tables.holders.get(id) !== undefined
}

/** The command that deletes up to `limit` requests of the entities with a prefix, if their final replies are old. */
export const deletionOf = (
  state: State,
  prefix: string,
  isOld: (reply: string) => boolean,
  limit: number
): CommandOf<"Delete"> => {
  const tables = new Tables(state)
  const replies: Array<{ readonly id: string; readonly reply: string }> = []
  for (const [address, ids] of state.addresses) {
    if (!address.startsWith(prefix)) continue
    for (const [id] of ids) {
      if (replies.length >= limit) return { _tag: "Delete", replies }
      const reply = state.requests.get(id)!.replies.at(-1)?.id
      if (reply !== undefined && !isNeeded(tables, id) && isOld(reply)) replies.push({ id, reply })
    }
  }
  return { _tag: "Delete", replies }
}

const reset = (tables: Tables, id: string): Result => {
  const request = tables.requests.get(id)
  if (request === undefined || Eviction.isEvicted(request)) return done
  const again = { ...request, since: tables.revision, replies: none, controls: none, isSuspended: false }
  tables.move(id, request, "unfinished", again)
  if (isRun(request) && !request.isSuspended) Eviction.open(tables, request)
  return done
}

const clear = (tables: Tables, address: string): Result => {
  tables.digests.clear(address, tables.revision)
  for (const [id] of tables.addresses.get(address) ?? none) {
    const request = tables.requests.get(id)!
    tables.remove(id)
    if (isRun(request)) Eviction.close(tables, request.key!)
  }
  return done
}

/** A message that waits for its entity. `since` distinguishes a request after a reset from the earlier delivery. */
export interface Waiting {
  readonly id: string
  readonly address: string
  readonly at: number
  readonly since: number
  readonly envelope: string
  /** The last reply of a request. */
  readonly reply: string | undefined
}

/**
 * The messages of a request that can be delivered. A stream waits for the acknowledgement of its last chunk, unless it
 * was interrupted. An acknowledgement counts only for that chunk, and not for one before it.
 */
export const waitingOf = (id: string, request: Request, now: number): ReadonlyArray<Waiting> => {
  const { address, at, controls, deliverAt, envelope, replies, since } = request
  if (isFinished(request) || (deliverAt !== undefined && deliverAt > now)) return none
  const isInterrupted = controls.some(({ kind }) => kind === "Interrupt")
  const isUnacknowledged = replies.some(({ isAcknowledged }) => !isAcknowledged)
  if (isUnacknowledged && !isInterrupted) return none
  const waiting: Array<Waiting> = [{ id, address, at, since, envelope, reply: replies.at(-1)?.body }]
  for (const control of controls) {
    if (control.kind === "AckChunk" && isUnacknowledged) continue
    waiting.push({
      id: `${id} ${control.kind}`,
      address,
      at: control.at,
      since: control.at,
      envelope: control.envelope,
      reply: undefined
    })
  }
  return waiting
}
