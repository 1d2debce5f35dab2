/**
 * The node on which one task runs. Its activations, steps, collections and calls are those of production. It has no store,
 * no peers and no other release: a step commits at once, and a call waits for the tape.
 */
import * as Effect from "effect/Effect"
import { constFalse, constTrue, constVoid } from "effect/Function"
import * as NodeId from "../../../../core/NodeId.js"
import { Hosting } from "../../../../durable/actors/internal/activation/Hosting.js"
import type { OutgoingCall } from "../../../../durable/actors/internal/calls/Caller.js"
import { Refused } from "../../../../durable/actors/internal/errors.js"
import { type Features, featuresOf } from "../../../../durable/actors/internal/features.js"
import type { JournalService } from "../../../../durable/actors/internal/journal/Journal.js"
import type { Node } from "../../../../durable/actors/internal/node.js"
import type { Environment } from "../../../../durable/actors/internal/partition/Environment.js"
import { type Delivery, done, Epoch, type Step } from "../../../../durable/actors/internal/partition/Epoch.js"
import * as records from "../../../../durable/actors/internal/rows/records.js"
import { contains } from "../../../../durable/actors/internal/rows/sortKeys.js"
import { Reads } from "../../../../durable/actors/internal/runtime/Reads.js"
import { Scheduler } from "../../../../durable/actors/internal/runtime/Scheduler.js"
import type { Tasks } from "../../../../durable/actors/internal/runtime/Tasks.js"
import { Waits } from "../../../../durable/actors/internal/runtime/Waits.js"
import { Carriers } from "../../../../durable/actors/internal/schemas/Carriers.js"
import { Formats } from "../../../../durable/actors/internal/schemas/Formats.js"
import { Initials } from "../../../../durable/actors/internal/schemas/Initials.js"
import { settingsOf } from "../../../../durable/actors/internal/settings.js"
import type { ActorStoreService } from "../../../../durable/actors/internal/stores/types.js"
import { OutcomeUnknown } from "../../../../services/consensus/ReplicatedStateMachine.js"
import { isOrderByChance, pageOf } from "./pages.js"
import { storeOfQueries, unsupported } from "./queries.js"
import type { Sandbox } from "./Sandbox.js"
import { bytesOf, endOfKey, messagesOf, pack, type Wait } from "./Task.js"
import { callOfBegin, withHashes } from "./transactions.js"

/** In production the store limits a step. A check assumes that each one fits. */
const settings = settingsOf({ maxStepBytes: 2 ** 30 })

export const node = NodeId.make("check")

/** Returns a part of a node that has only some members. The use of another one ends the task as unexplored. */
const partOf =
  (sandbox: Sandbox) => <A extends object>(members: NoInfer<{ readonly [Name in keyof A]?: A[Name] | undefined }>): A =>
    new Proxy(members, {
      get: (target, name) => {
        if (typeof name === "symbol" || name in target) return Reflect.get(target, name)
        throw sandbox.refuse(`${unsupported} (it needs ${name})`)
      }
    }) as A // no other member is returned

/** An epoch that only collects its steps. A wait for the store ends at once. */
export class TaskEpoch extends Epoch {
  readonly steps: Array<Step> = []
  outcome: Uint8Array | undefined = undefined

  constructor(env: Environment) {
    super(env, 0, 1, { notes: new Map(), jobs: [], isTakeover: false, isUnclean: false }, constVoid)
  }

  override get owned(): undefined {
    return undefined
  }

  override isNext(): boolean {
    return true
  }

  override step(step: Step): number {
    this.steps.push(step)
    if (step.delivery !== undefined) this.outcome = step.outcome ?? done()
    // the task ends with its step, and the model does what follows the commit, such as starting a job
    if (step.onCommitted !== undefined && step.writes === undefined) this.env.tasks.soon(step.onCommitted)
    return this.committed = ++this.ticket
  }

  override reply(_: Delivery, outcome: records.Outcome): void {
    this.outcome = records.outcome.encode(outcome)
  }
}

export interface Parts extends Pick<Environment, "types"> {
  readonly tasks: Tasks
  readonly journal: JournalService
  readonly now: () => number
  /** The table `actors`. */
  readonly rows: ReadonlyMap<string, Uint8Array>
}

export const environmentOf = (sandbox: Sandbox, { journal, now, rows, tasks, types }: Parts): Environment => {
  const part = partOf(sandbox)
  const store = part<ActorStoreService>({
    node,
    partitions: 1,
    prepareJson: undefined,
    get: (keys) => Effect.succeed(keys.map(({ key }) => rows.get(key))),
    scan: (ranges) => Effect.succeed(ranges.map((range) => pageOf(rows, range)))
  })
  const formats = new Formats(store)
  let serial = 0
  return part<Environment>({
    settings,
    store,
    tasks,
    types,
    journal,
    controls: undefined,
    formats,
    onRangeLimit: (last, rest, edits) => {
      const left = [...rows.keys(), ...edits.keys()].filter((key) =>
        contains(rest, key) && edits.get(key)?.value !== null
      )
      if (left.some((key) => isOrderByChance(sandbox, last, key))) {
        sandbox.refuse("takes the first rows in the order of random ids. Begin their keys with a number or a time")
      }
    },
    initials: new Initials(tasks),
    carriers: new Carriers({ formats, store, tasks }),
    scheduler: new Scheduler(tasks, constVoid),
    waits: new Waits(tasks, Infinity),
    reads: new Reads(store, tasks),
    time: part<Environment["time"]>({ now }),
    capacity: part<Environment["capacity"]>({
      mayRefuse: constFalse,
      isScarce: false,
      isTight: false,
      take: constTrue,
      canSpare: constTrue,
      canHold: constTrue,
      hasRoomForSend: constTrue,
      reopen: constVoid
    }),
    releases: part<Environment["releases"]>({ forAll: (_, value) => value, hasEarlier: constFalse }),
    unknown: part<Environment["unknown"]>({ typeOf: (name) => types.get(name)!.type }),
    membership: part<Environment["membership"]>({ others: [], notes: new Map() }),
    driver: part<Environment["driver"]>({ link: part<Environment["driver"]["link"]>({ commitMillis: 0 }) }),
    counters: part<Environment["counters"]>({ steps: 0, crashes: 0, deadLetters: 0 }),
    // the key of a reminder then shows when its step has set it
    unique: () => `${serial++}@${sandbox.progress}`
  })
}

/** Returns the features of production. Their partition is never opened, so they begin no work in the background. */
export const hostingOf = (sandbox: Sandbox, env: Environment): Hosting<Features> =>
  new Hosting(env, (host) => {
    const part = partOf(sandbox)
    return featuresOf(host, part({}), () => part({}))
  })

export const waitOf = (body: records.Body): Wait | undefined => {
  if (body._tag === "Poll") return { _tag: "Poll", to: { type: body.type, id: body.id }, after: body.after }
  if (body._tag === "Begin") return { _tag: "Call", call: callOfBegin(body) }
  if (body._tag !== "Message") return undefined
  const { caller, id, isAsk, isReadOnly, key: given, message, type } = body
  const key = given && { text: given.isDerived ? endOfKey(given.text) : given.text, isDerived: given.isDerived }
  return {
    _tag: "Call",
    call: { to: { type, id }, message: pack(message), isAsk, caller, key, ...isReadOnly && { isReadOnly } }
  }
}

/** Returns the node as the user's code gets it. It can only call and query. */
export const nodeOf = (
  sandbox: Sandbox,
  { formats, membership, reads, releases, tasks, types, unique }: Environment,
  onOutcome: (wait: Wait, outcome: records.Outcome) => void
): Node => {
  const part = partOf(sandbox)
  const call = ({ body, timeout }: OutgoingCall): Effect.Effect<records.Outcome, Refused | OutcomeUnknown> =>
    Effect.gen(function*() {
      const request = records.body.decode(body)
      const wait = waitOf(request)
      if (wait === undefined) throw sandbox.refuse(unsupported)
      for (const { message, to } of wait._tag === "Call" ? messagesOf(wait.call) : []) {
        const [{ timeouts }, place] = [sandbox.findings, `${to.type}.${message[0]}`]
        timeouts.set(place, Math.min(timeout, timeouts.get(place) ?? Infinity))
      }
      if (wait._tag === "Call" && timeout !== settings.timeout) sandbox.findings.impatient.add(sandbox.place)
      const text = yield* sandbox.wait(wait)
      if (text === undefined) return yield* new OutcomeUnknown({ reason: "Deadline" })
      const outcome = records.outcome.decode(bytesOf(text))
      onOutcome(wait, outcome)
      if (outcome._tag !== "Refused" || outcome.reason === "Unknown" || outcome.reason === "Misuse") {
        return withHashes(outcome, request)
      }
      return yield* new Refused({ reason: outcome.reason, detail: outcome.detail })
    })
  const store = part<ActorStoreService>({ partitions: 1, ...storeOfQueries(() => sandbox, types) })
  const scheduler = part<Scheduler>({ hasTime: constTrue })
  const report = part<Reads>({ report: (cause) => reads.report(cause) })
  return part<Node>({
    env: part<Environment>({
      formats,
      membership,
      unique,
      releases,
      scheduler,
      settings,
      store,
      tasks,
      types,
      reads: report,
      journal: undefined,
      driver: part<Environment["driver"]>({
        endpoint: undefined,
        state: part<Environment["driver"]["state"]>({ id: "1:node", routes: [{ owner: "1:node", epoch: 1 }] })
      })
    }),
    caller: part<Node["caller"]>({ call, problem: undefined }),
    ready: Effect.void
  })
}
