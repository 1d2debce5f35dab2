/** `DistributedLock` in all its forms. `Holds` judges the holders. After the healing, each lock is free for everybody. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import type {
  DistributedLockService,
  LockEvent,
  LockGrant,
  LockOptions
} from "../../../../src/services/lock/DistributedLock.js"
import { DistributedLock } from "../../../../src/services/lock/DistributedLock.js"
import type { LockError, SessionLost } from "../../../../src/services/lock/LockError.js"
import type { Draws } from "../../Draws.js"
import type { At, Run, Workload } from "../../Workload.js"
import { callers, together } from "../callers.js"
import { atEachMember } from "../clients.js"
import { Holds, rareEvents } from "./Holds.js"
import { Ledger } from "./ledger.js"

const names = ["first", "second"]
const semaphore = { name: "permits", permits: 4 }

const forms = ["exclusive", "shared", "cohort", "try", "all", "semaphore", "nested", "crossed", "reentry"] as const

const events = {
  SessionLost: "lock: a holder loses its session",
  LockTimeout: "lock: a request times out",
  LockDeadlock: "lock: a deadlock is refused",
  LockUnavailable: "lock: no majority answers",
  TimeoutError: "lock: a caller is interrupted"
}

export const locks: Workload = {
  name: "locks",
  rareEvents: [...rareEvents, ...new Set(Object.values(events))],
  fits: () => true,
  draw: (run, use) =>
    Effect.sync(() => {
      const lease = run.draws.size(2, 10) * run.configuration.tempo
      const holds = new Holds(run)
      run.onEvent(({ kind, node }) => kind === "resume" && holds.onResume(node))
      const allowed = forms.filter((form) => form === "exclusive" || run.allows(`${form} locks`))
      const operation = (draws: Draws, node: string) =>
        Effect.flatMap(Effect.all([DistributedLock, Ledger]), ([service, ledger]) => {
          const form = draws.pick(allowed)
          run.used(`${form} locks`)
          const attempt = new Attempt(run, holds, service, ledger, draws, node)[form]()
          return Effect.catch(
            draws.chance(0.15) ? Effect.timeout(attempt, draws.size(1, 500)) : attempt,
            (error) =>
              Effect.sync(() =>
                error._tag === "HoldLimitExceeded"
                  ? run.violation("locks count their holds", error.message)
                  : run.count(events[error._tag])
              )
          )
        })
      return use<DistributedLock | Ledger>({
        layer: () => Layer.merge(DistributedLock.layer({ lease }), Ledger.layer),
        clients: (at) =>
          Effect.andThen(
            Effect.forkScoped(follow(run, at)),
            callers(run, run.draws.between(2, 6), (draws, caller) => {
              // callers that move on would soon all wait at a paused node, and nobody would take its lock
              const members = run.members()
              const node = run.allows("resident callers") ? members[caller % members.length]! : draws.pick(members)
              return at(node, operation(draws, node))
            })
          ),
        settle: (at) => settle(run, holds, at),
        judge: () => holds.judge()
      })
    })
}

type Outcome = Effect.Effect<unknown, LockError | SessionLost>

/** One use of the locks at a node. */
class Attempt implements Record<typeof forms[number], () => Outcome> {
  private readonly name: string

  constructor(
    private readonly run: Run,
    private readonly holds: Holds,
    private readonly service: DistributedLockService,
    private readonly ledger: Ledger["Service"],
    private readonly draws: Draws,
    private readonly node: string
  ) {
    this.name = draws.pick(names)
  }

  exclusive(): Outcome {
    return this.holding(this.name, {})
  }

  shared(): Outcome {
    return this.holding(this.name, { mode: "shared" })
  }

  /** A cohort needs several fibers. */
  cohort(): Outcome {
    const fairness = { cohort: this.draws.between(1, 3) }
    return together([1, 2, 3].map(() => this.holding(this.name, { fairness })))
  }

  try(): Outcome {
    const granted = this.ask(this.name, 1)
    return Effect.scoped(Effect.flatMap(
      this.service.tryAcquire(this.name),
      Option.match({ onNone: () => Effect.void, onSome: (grant) => this.untilLost(grant, granted) })
    ))
  }

  all(): Outcome {
    const wanted = this.draws.shuffled(names)
    const granted = new Map(wanted.map((name) => [name, this.ask(name, 1)]))
    return Effect.scoped(Effect.flatMap(
      this.service.acquireAll(wanted, this.patience()),
      (grants) =>
        this.untilLost(grants[0]!, () => {
          const uses = grants.map(({ name, token }) => granted.get(name)!(token))
          return () => uses.forEach((use) => use())
        })
    ))
  }

  semaphore(): Outcome {
    const { name, permits } = semaphore
    const taken = this.draws.between(1, permits)
    const granted = this.ask(name, taken / permits)
    return Effect.scoped(Effect.flatMap(
      this.service.semaphore(name, permits).take(taken, this.patience()),
      (grant) => this.untilLost(grant, granted, taken / permits)
    ))
  }

  /** Deadlocks through a cohort are not detected, so the inner request has a timeout. */
  nested(outer = this.name): Outcome {
    const inner = names.find((name) => name !== outer)!
    return this.holding(outer, {}, () => this.holding(inner, { timeout: this.draws.size(50, 1_000) }))
  }

  /** Two fibers take the locks in opposite orders. */
  crossed(): Outcome {
    return together(names.map((name) => this.nested(name)))
  }

  reentry(): Outcome {
    return this.holding(this.name, {}, (outer) =>
      this.service.withLock(this.name)((inner) =>
        Effect.sync(() => {
          if (inner.token === outer.token && inner.holds === 2) return
          this.run.violation(
            "a reentry keeps the token",
            `${outer.token}, then ${inner.token} with ${inner.holds} holds`
          )
        })
      ))
  }

  private patience(): Pick<LockOptions, "timeout"> {
    return { timeout: this.draws.chance(0.5) ? undefined : this.draws.size(5, 8 * this.run.configuration.tempo) }
  }

  private ask(name: string, share: number, isLocal = false) {
    return this.holds.ask({ name, node: this.node, share, isLocal })
  }

  private holding(name: string, options: LockOptions, inside: (grant: LockGrant) => Outcome = () => Effect.void) {
    return Effect.suspend(() => {
      const share = options.mode === "shared" ? 0 : 1
      const granted = this.ask(name, share, options.fairness !== undefined)
      return this.service.withLock(name, { ...this.patience(), ...options })((grant) => {
        const use = granted(grant.token)
        return Effect.ensuring(Effect.andThen(this.work(use, grant, share), inside(grant)), Effect.sync(use))
      })
    })
  }

  /** A holder of a Scope must itself stop when its session ends. */
  private untilLost(grant: LockGrant, granted: (token: bigint) => () => void, share = 1): Outcome {
    return Effect.suspend(() => {
      const use = granted(grant.token)
      return Effect.raceFirst(this.work(use, grant, share), Effect.flatMap(grant.lost, Effect.fail)).pipe(
        Effect.ensuring(Effect.sync(use))
      )
    })
  }

  /** Some holders stay for longer than a lease. */
  private work(use: () => void, { name, token }: LockGrant, share: number): Effect.Effect<void> {
    const { draws, node, run } = this
    const { tempo } = run.configuration
    return Effect.suspend(() => {
      const isStruck = run.allows("long faults") && draws.chance(0.1)
      if (isStruck) run.strike(node, draws.pick(["pause", "isolation"]), draws.size(4, 20) * tempo)
      const stay = Effect.sleep(draws.size(isStruck ? tempo : 1, tempo * (isStruck || draws.chance(0.1) ? 10 : 0.5)))
      const write = Effect.ignore(this.ledger.propose({ name, token, share }))
      if (!run.allows("writes under locks")) return Effect.map(stay, use)
      run.used("writes under locks")
      // the end of a short stay interrupts the write
      return Effect.map(Effect.raceFirst(stay, Effect.andThen(write, Effect.never)), use)
    })
  }
}

/** The events of a lock have rising revisions. A token belongs to one owner, who may enter again, and new ones rise. */
const follow = (run: Run, at: At<DistributedLock>): Effect.Effect<void> =>
  Effect.forever(Effect.suspend(() => {
    const { configuration: { tempo }, draws } = run
    const owners = new Map<bigint, string>()
    let [latest, highest] = [0, 0n]
    const judge = ({ owner: { holder, session }, revision, token }: LockEvent): void => {
      const wrong = (detail: string) => run.violation("the events of a lock are in order", `at ${revision}: ${detail}`)
      if (revision < latest) wrong(`it follows ${latest}`)
      latest = revision
      if (token === undefined) return
      const [owner, before] = [`${holder} of session ${session}`, owners.get(token)]
      if (before !== undefined && before !== owner) wrong(`${before} and ${owner} have the token ${token}`)
      // a watch may begin between the first entry of a reader and its second one
      if (before === undefined && token < highest && !run.allows("shared locks")) wrong(`${token} follows ${highest}`)
      owners.set(token, owner)
      if (token > highest) highest = token
    }
    const watching = Effect.flatMap(
      DistributedLock,
      (service) => Stream.runDrain(Stream.map(service.watch(draws.pick(names)), judge))
    )
    return Effect.delay(at(draws.pick(run.members()), Effect.ignore(watching)), tempo)
  }))

const settle = (run: Run, holds: Holds, at: At<DistributedLock | Ledger>): Effect.Effect<void> => {
  const check = Effect.gen(function*() {
    const service = yield* DistributedLock
    for (const name of [...names, semaphore.name]) {
      const { holders, queue } = yield* service.inspect(name)
      const left = [...holders, ...queue].map(({ node }) => node)
      if (left.length > 0) return `${name} is held or wanted by ${left.join(", ")}`
    }
    for (const { name, token } of yield* Effect.flatMap(Ledger, (ledger) => ledger.read(({ late }) => late))) {
      run.violation("a former holder does not write", `the token ${token} of ${name} has passed a later one`)
    }
    const name = names[0]!
    const { tempo } = run.configuration
    const hold = Effect.suspend(() => {
      const granted = holds.ask({ name, node: "a node without faults", share: 1 })
      return service.withLock(name, { timeout: 10 * tempo })(({ token }) =>
        Effect.andThen(Effect.sync(() => granted(token)), Effect.sleep(tempo / 4))
      )
    })
    return yield* Effect.as(together([hold, hold]), undefined) // one of them waits, and must learn of its grant
  })
  return atEachMember(
    run,
    at,
    "each lock becomes free",
    Effect.catch(check, ({ message }) => Effect.succeed(message))
  )
}
