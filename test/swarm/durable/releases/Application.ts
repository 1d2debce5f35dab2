/** The handlers of all releases, and the record of their operations and executions. */
import * as Effect from "effect/Effect"
import * as Actor from "../../../../src/actor/Actor.js"
import type * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import { day, type Stage } from "../Setting.js"
import { Account, type Step } from "./Account.js"
import { type Event, type Message, programOf } from "./program.js"
import {
  type Field,
  hasSameNeeds,
  mapRows,
  oldestOf,
  pathOf,
  type Release,
  rowsOf,
  rowWith,
  shapeOf,
  type State
} from "./Release.js"

export interface Operation {
  readonly id: number
  readonly account: Account
  /** To confirm is to return a copy of the state. */
  readonly kind: "read" | "write" | "confirm" | "send" | "job" | "reminder"
  readonly tag: string
  readonly memo: string | undefined
  /** The release that has made its message, and those that have run its job. */
  readonly writers: Array<Release>
  /** The time of its work, or until its reminder is due. No run lasts for a day. */
  readonly millis: number
  /** The step that has stored its message. */
  parent?: readonly [Account, Step]
  /** The version to which `migrate` has brought its message. */
  converted: number
  fate?: "refused" | "discarded"
  /** Whether it was stored while a host ran that cannot read it, and that a start has admitted without any fault. */
  isExposed?: boolean
}

export interface Execution {
  readonly operation: Operation
  /** The step that it has made, or the one that it has read. */
  readonly step: Step
  readonly isWrite: boolean
  readonly event: Event | undefined
  /** It counts only if the execution is seen to have taken effect. */
  readonly problem: string | undefined
}

/** Whether a release is sure to read the message of an operation. */
export const knows = (release: Release, { account, converted, memo, tag, writers }: Operation): boolean =>
  release.types.includes(account.type) && [...release.messages, ...release.jobs].includes(tag) &&
  (memo === undefined || release.memos.includes(memo)) && writers.every((one) => hasSameNeeds(one, release)) &&
  writers.map(({ version }) => Math.max(version, converted))
    .every((version) => version >= oldestOf(release) && version <= release.version)

type Self = DurableActor.Self<Message, Event, Message>

export class Application {
  readonly operations: Array<Operation> = []
  readonly executions: Array<Execution> = []
  /** The releases whose handlers have run. */
  readonly served = new Set<Release>()
  /** Whether a host of the earlier release is sure to run. */
  isCanary = false
  private readonly accounts = new Map<string, ReadonlyArray<Account>>()
  /** How often a handler writes a value that a narrower type refuses. */
  private readonly oddness: number

  /** The release of each start of a host. */
  readonly started: Array<Release> = []
  readonly reused = new Map<Release, ReadonlyArray<number>>()
  /** Whether a host runs that should not have been admitted beside this release, or the reverse. */
  hasRival: (release: Release) => boolean = () => false

  constructor(private readonly stage: Stage, private readonly onStep: (node: string) => void) {
    this.oddness = stage.draws.pick([0, 0.1, 0.5])
  }

  /** Notes the start of a host. New Schemas reuse each name that a release has removed which has already served. */
  noteStart(release: Release): void {
    if (this.started.every((one) => shapeOf(one) !== shapeOf(release))) {
      const removed = [...this.served].flatMap((one) => one.removed)
      this.reused.set(release, release.fields.filter((one) => removed.includes(pathOf(one))).map(({ id }) => id))
    }
    this.started.push(release)
  }

  /** The actor "quiet" only reads and confirms. */
  accountsOf(types: ReadonlyArray<string>): ReadonlyArray<Account> {
    return types.flatMap((type) => {
      const ids = type === "Account" ? ["ann", "bob", "cy", "quiet"] : ["ann", "bob"]
      if (!this.accounts.has(type)) this.accounts.set(type, ids.map((id) => new Account(type, id)))
      return this.accounts.get(type)!
    })
  }

  /** Draws an operation and its message. It prefers the latest classes. */
  draw(release: Release, kind: Operation["kind"], account: Account, isPlain = false): readonly [Operation, Message] {
    const { draws, setting: { tempo } } = this.stage
    const one = (all: ReadonlyArray<string>) => draws.chance(0.4) ? all.at(-1) : draws.pick(all)
    const tag = isPlain ? "Do" : one(kind === "job" ? release.jobs : release.messages)!
    const memo = !isPlain && tag === "Do" && release.memos.length > 0 && draws.chance(0.5)
      ? one(release.memos)
      : undefined
    const soon = tempo * (kind === "reminder" ? draws.between(1, 25) : kind === "job" ? draws.between(0, 12) : 1)
    const millis = kind === "reminder" && draws.chance(0.3) ? day : soon
    const id = this.operations.length
    const operation = { id, account, kind, tag, memo, writers: [release], millis, converted: 0 }
    this.operations.push(operation)
    return [operation, programOf(release).messageOf(tag, { operation: id, ...memo && { [memo]: id } })]
  }

  behaviorsOf(release: Release, node: string) {
    const { messageOf, types } = programOf(release)
    const handle = (self: Self) => (state: State, message: Message) => {
      const { kind, millis } = this.operations[message.operation]!
      const step = Effect.sync(() => this.execute(release, node, self, state, message))
      return kind === "send" && this.stage.draws.chance(0.3) ? Effect.delay(step, millis) : step
    }
    const work = ({ operation, unit }: Message) => {
      const { millis, writers } = this.operations[operation]!
      if (unit !== release.unit) this.stage.violation("values stay", `the job ${operation} has the unit ${unit}`)
      writers.push(release)
      return Effect.as(Effect.sleep(millis), messageOf("Do", { operation }))
    }
    // all classes have the type of `Do`
    const forAll = <F>(tags: ReadonlyArray<string>, f: F) =>
      Object.fromEntries(tags.map((tag) => [tag, f])) as { Do: F }
    return [...types.values()].map((type) =>
      type.on((self) => forAll(release.messages, handle(self)), forAll(release.jobs, work))
    )
  }

  private execute(release: Release, node: string, self: Self, state: State, message: Message) {
    const { draws, tell } = this.stage
    const [operation, number] = [this.operations[message.operation]!, this.executions.length + 1]
    const { account, id, kind, memo } = operation
    this.served.add(release)
    const isMemoLost = memo !== undefined && Reflect.get(message, memo) !== id &&
      ![...this.served].some(({ removed }) => removed.includes(`Do.${memo}`))
    const problem = isMemoLost || message.unit !== release.unit
      ? `the message is ${JSON.stringify(message)}`
      : account.difference(release, state)
    // the manual lets a host keep a migration to itself if the state has not changed
    const isMigrated = (account.stepOf(state).release ?? release).version < release.version
    const isRead = kind === "read" || kind === "confirm" && isMigrated
    const rebuilt = kind !== "confirm" && draws.chance(0.5) ? draws.pick([...rowsOf(state).keys()]) : undefined
    const next = isRead ? state : kind === "confirm" ? { ...state } : this.change(release, state, number, rebuilt)
    const step = isRead ? account.stepOf(state) : account.write(release, state, next, rebuilt, this)
    const meetsOldLine = step.entries.some(({ field, sparedIn }) => sparedIn && release.removed.includes(pathOf(field)))
    if (meetsOldLine && !isRead) this.stage.count("an old line of removed meets a reused name")
    if (!this.isCanary) account.expose(release)
    const event = next.last === number ? { _tag: draws.pick(release.events), step: number } : undefined
    if (event !== undefined) self.publish(event)
    if (kind === "write" && draws.chance(0.5)) this.follow(release, self, account, step)
    this.executions.push({
      operation,
      step,
      isWrite: !isRead,
      event,
      problem: problem && `${account} at ${release.name}: ${problem}`
    })
    tell(
      `${node} (${release.name}) executes ${kind} ${id} of ${account} as ${number}: ${
        JSON.stringify(isRead ? state : next)
      }`
    )
    this.onStep(node)
    return Actor.reply(number, next)
  }

  /** Copies the state with other values in one row, which it may build anew. It may add, remove and reorder rows. */
  private change(release: Release, state: State, number: number, rebuilt: string | undefined): State {
    const { draws } = this.stage
    const valueOf = ({ kind }: Field) => {
      const [value, isOdd] = [100 + number, draws.chance(this.oddness)]
      if (typeof kind !== "string") return isOdd ? kind.at(-1) : "plain"
      return kind === "text" ? `${value}` : kind === "number" && isOdd ? value + 0.5 : value
    }
    const target = rebuilt ?? draws.pick([...rowsOf(state).keys()])
    const written = (name: string) => rowWith(release, name, (field) => draws.chance(0.7) ? valueOf(field) : undefined)
    const next = mapRows(
      { ...state, last: number },
      (row, name) => name === target ? { ...name !== rebuilt && row, ...written(name) } : row
    )
    const some = <A>(all: ReadonlyArray<A>) => draws.shuffled(all).slice(all.length > 2 ? 1 : 0)
    switch (draws.between(0, 5)) {
      case 0:
        return { ...next, lines: draws.shuffled([...some(next.lines), { ...written("lines"), key: number }]) }
      case 1:
        return {
          ...next,
          byKey: {
            ...Object.fromEntries(some(Object.entries(next.byKey))),
            [number]: { ...written("byKey"), key: number }
          }
        }
      default:
        return next
    }
  }

  /** Stores a send, a job or a reminder, which another release may have to read. */
  private follow(release: Release, self: Self, account: Account, step: Step): void {
    const { draws, tell } = this.stage
    const kind = draws.pick(["send", "job", "reminder"])
    const to = kind === "send" ? draws.pick(this.accountsOf(release.types).filter(({ id }) => id !== "quiet")) : account
    const [operation, message] = this.draw(release, kind, to)
    operation.parent = [account, step]
    operation.isExposed = this.hasRival(release)
    tell(`${account} stores the ${kind} ${JSON.stringify(message)} for ${to}`)
    if (kind === "send") self.send(programOf(release).types.get(to.type)!, to.id, message)
    else if (kind === "job") self.run(message)
    else self.remind(`${operation.id}`, { after: operation.millis }, message)
  }
}
