/** The operations of the clients of the store. Each checks its answer against the ledger. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as History from "../../../src/lab/consistency/History.js"
import * as Linearizability from "../../../src/lab/consistency/Linearizability.js"
import * as Specification from "../../../src/lab/consistency/Specification.js"
import type { Command, Result } from "../../../src/protocols/key-value/KeyValue.js"
import type { Compare, Operation } from "../../../src/protocols/key-value/Transaction.js"
import type { OutcomeUnknown, ReadLevel, Unavailable } from "../../../src/services/consensus/ReplicatedStateMachine.js"
import type { KeyValueService, LeaseNotFound, Page } from "../../../src/services/key-value/KeyValue.js"
import { KeyValue } from "../../../src/services/key-value/KeyValue.js"
import type { Ledger, Session } from "../judges/Ledger.js"
import type { Run } from "../Workload.js"
import * as Clients from "./clients.js"
import type { StoreState } from "./storeModel.js"

export type StoreLedger = Ledger<StoreState, Command, Result>

export const prefixes = ["", "a/", "b/", "a/k1"]

/** Only `register` uses this key, and records its history. */
const registerKey = "register"

export class StoreClient {
  wasFull = false
  private readonly value: () => string
  private readonly keys: number
  private readonly recorder = History.makeRecorder<Specification.KeyValueInput, Specification.Value>()
  private history: ReturnType<StoreClient["recorder"]["history"]> | undefined

  constructor(private readonly run: Run, readonly ledger: StoreLedger) {
    this.value = Clients.valuesOf(run)
    this.keys = run.configuration.state === "packed" ? run.draws.size(16, 100) : run.draws.size(2, 60)
  }

  readonly operations: ReadonlyArray<Clients.Operation<KeyValue>> = [
    [undefined, (session) => this.put(session, this.key(), this.value())],
    [undefined, (session) => this.put(session, this.key(), this.value())],
    [undefined, (session) => this.get(session)],
    ["deletes", (session) => this.delete(session, this.key())],
    ["comparisons", (session) => this.compareAndSet(session)],
    ["transactions", (session) => this.transact(session)],
    ["leases", (session) => this.lease(session)],
    ["listings", (session) => this.list(session, this.run.draws.pick(prefixes), Clients.drawLevel(this.run.draws))],
    ["histories", (session) => this.register(session)]
  ]

  private key(): string {
    return `${this.run.draws.pick(["a", "b"])}/k${this.run.draws.between(1, this.keys / 2 | 0)}`
  }

  /** A command whose lease has ended is executed, and has this result. */
  private propose(
    session: Session,
    command: Command,
    send: (store: KeyValueService) => Effect.Effect<unknown, Unavailable | OutcomeUnknown | LeaseNotFound>,
    expected: (result: Result) => unknown
  ) {
    const proposal: Effect.Effect<unknown, Unavailable | OutcomeUnknown, KeyValue> = Effect.flatMap(KeyValue, send)
      .pipe(
        Effect.catchTag("LeaseNotFound", ({ _tag }) => Effect.succeed(_tag))
      )
    return Effect.tap(
      Clients.judged(this.run, this.ledger.call(command, session), proposal, expected),
      (outcome) => Effect.sync(() => {
        this.wasFull ||= "failure" in outcome && outcome.failure.reason === "Full"
      })
    )
  }

  private put(session: Session, key: string, value: string) {
    return this.propose(session, { _tag: "Put", key, value }, (store) => store.put(key, value), () => undefined)
  }

  private delete(session: Session, key: string) {
    return this.propose(session, { _tag: "Delete", key }, (store) => store.delete(key), ({ applied }) => applied)
  }

  private get(session: Session) {
    const [key, level] = [this.key(), Clients.drawLevel(this.run.draws)]
    const check = this.ledger.read(`the entry ${key}`, level, session)
    return Effect.flatMap(KeyValue, (store) => store.entry(key, { level })).pipe(
      Effect.map((entry) => check(Option.getOrUndefined(entry), (state) => state.entries.get(key))),
      Effect.ignore
    )
  }

  private compareAndSet(session: Session) {
    const [key, to] = [this.key(), this.value()]
    const from = this.ledger.last.state.entries.get(key)?.value
    return this.propose(
      session,
      { _tag: "CompareAndSet", key, from, to },
      (store) =>
        Effect.map(store.compareAndSet(key, from ?? null, to), ({ found, written }) => [
          written,
          Option.getOrUndefined(found)
        ]),
      ({ applied, previous }) => [applied, previous]
    )
  }

  private transact(session: Session, lease?: number) {
    const { draws } = this.run
    const some = <A>(least: number, most: number, make: () => A) =>
      Array.from({ length: draws.between(least, most) }, make)
    const operation = (): Operation => {
      const [_tag, key] = [draws.pick(["Put", "Put", "Delete", "Get"]), this.key()]
      return _tag === "Put"
        ? { _tag, key, value: this.value(), lease, contentType: draws.pick([undefined, "text/plain"]) }
        : { _tag, key }
    }
    const [compare, success] = [some(0, 2, () => this.comparison()), some(1, 5, operation)]
    const transaction = { compare, success, failure: some(0, 2, operation) }
    return this.propose(
      session,
      { _tag: "Transact", key: (compare[0] ?? success[0]!).key, ...transaction },
      (store) => store.transact(transaction),
      ({ transacted }) => transacted
    )
  }

  private comparison(): Compare {
    const { draws } = this.run
    const [key, is] = [this.key(), draws.pick(["=", "=", "=", "!=", "<", ">"])]
    const entry = this.ledger.last.state.entries.get(key)
    const target = draws.pick(["value", "createRevision", "modRevision", "version", "lease"])
    return target === "value"
      ? { key, target, is, value: entry?.value ?? "" }
      : { key, target, is, value: entry?.[target] ?? 0 }
  }

  private lease(session: Session) {
    const { configuration: { tempo }, draws } = this.run
    const held = [...this.ledger.last.state.leases.keys()]
    const ask = (request: Extract<Command, { _tag: "Lease" }>["request"], send: Parameters<typeof this.propose>[2]) =>
      this.propose(session, { _tag: "Lease", key: "", request }, send, ({ leased }) => leased)
    if (held.length === 0 || draws.chance(0.2)) {
      const ttl = Math.ceil(draws.size(1, 8) * tempo / 1_000)
      return ask({ _tag: "Grant", ttl }, ({ leases }) => leases.grant(1_000 * ttl))
    }
    const lease = draws.pick(held)
    return draws.chance(0.5)
      ? this.transact(session, lease)
      : draws.chance(0.75)
      ? ask({ _tag: "Renew", lease }, ({ leases }) => leases.keepAlive(lease))
      : ask({ _tag: "Revoke", lease }, ({ leases }) => leases.revoke(lease))
  }

  /** Each key that they write ends with its lease, so the store empties itself. */
  readonly ephemeral: StoreClient["operations"] = [
    [undefined, (session) => this.get(session)],
    ["ephemeral keys", (session) => this.lease(session)],
    ["ephemeral keys", (session) => this.lease(session)]
  ]

  /** Lists page by page. Returns why it has not reached the end. */
  private list(session: Session, prefix: string, level: ReadLevel): Effect.Effect<string | undefined, never, KeyValue> {
    const { run } = this
    const limit = run.draws.chance(0.3) ? undefined : run.draws.size(1, 40)
    const check = this.ledger.read(`the listing of "${prefix}"`, level, session)
    return Effect.gen(function*() {
      const store = yield* KeyValue
      const first = yield* store.list(prefix, { limit, level })
      const { count, revision } = first
      if (limit === undefined && first.more) run.violation("listings", "a listing without a limit is incomplete")
      let { entries } = first
      for (let page: Page = first; page.more; entries = entries.concat(page.entries)) {
        if (page === first) run.count("listing of several pages")
        if (!run.isHealed()) yield* Effect.sleep(run.draws.size(1, run.configuration.tempo / 4))
        page = yield* store.list(prefix, { limit, level, revision, after: entries.at(-1)!.key })
      }
      check([count, entries], (state) => [state.list(prefix).length, state.list(prefix)], revision)
      return undefined
    }).pipe(Effect.catch(({ message }) => Effect.succeed(message)))
  }

  /** Reads or writes the register, and records this for the judge of linearizability. */
  private register(session: Session): Effect.Effect<void, never, KeyValue> {
    const { recorder } = this
    const [key, process, value] = [registerKey, recorder.size, this.value()]
    if (this.run.draws.chance(0.5)) {
      recorder.invoke(process, { _tag: "Get", key })
      return Effect.match(Effect.flatMap(KeyValue, (store) => store.get(key)), {
        onSuccess: (found) => recorder.ok(process, Option.getOrNull(found)),
        onFailure: () => recorder.fail(process)
      })
    }
    recorder.invoke(process, { _tag: "Put", key, value })
    return Effect.map(this.put(session, key, value), (outcome) => {
      if ("answer" in outcome) recorder.ok(process, null)
      else if (outcome.failure._tag === "Unavailable") recorder.fail(process)
    })
  }

  /** A restore takes writes back, so the history ends there. */
  endHistory(): void {
    this.history ??= this.recorder.history()
  }

  judgeHistory(): void {
    const result = Linearizability.check(Specification.keyValue(), this.history ?? this.recorder.history())
    if (result.verdict !== "inconsistent") return
    this.run.violation("linearizability", `operation ${result.blocked} on the register cannot be explained`)
  }

  readonly readAll = (level: ReadLevel) => Effect.suspend(() => this.list({ seen: 0 }, "", level))

  /** Deletes all keys. The register alone may fill the store, so its history ends here. */
  readonly drain = Effect.suspend(() => {
    this.endHistory()
    const keys = [...this.ledger.last.state.entries.keys()]
    return Effect.map(
      Effect.forEach(keys, (key) => this.delete({ seen: 0 }, key), { concurrency: 2 }),
      (outcomes) => outcomes.map(obstacleOf).find((obstacle) => obstacle !== undefined)
    )
  })

  /** Writes a short value. */
  readonly touch = Effect.suspend(() => Effect.map(this.put({ seen: 0 }, "a/k1", `at ${this.run.now()}`), obstacleOf))
}

const obstacleOf = (outcome: { readonly answer: unknown } | { readonly failure: Error }): string | undefined =>
  "failure" in outcome ? outcome.failure.message : undefined
