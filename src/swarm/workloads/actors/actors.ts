/**
 * Actors on several nodes. Callers find the desks of the other nodes, tell and ask them, hire workers there, watch these
 * and end them. `Witness` judges what the actors see.
 *
 * After the healing, each node lists all desks and can ask them, and each watch fires when its worker has ended.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import * as ActorRef from "../../../actor/ActorRef.js"
import * as ActorSystem from "../../../actor/ActorSystem.js"
import * as Mailbox from "../../../actor/Mailbox.js"
import * as Receptionist from "../../../actor/Receptionist.js"
import * as Router from "../../../actor/Router.js"
import type { Draws } from "../../Draws.js"
import type { At, Run, Workload } from "../../Workload.js"
import { callers } from "../callers.js"
import { atEachMember } from "../clients.js"
import type { Desk, Worker } from "./cast.js"
import { desk, desks, Echo, Follow, Hire, Note, Quit } from "./cast.js"
import { nameOf, rareEvents, Witness } from "./Witness.js"

/** The Scope of a process, for the fibers that outlive their caller. */
class Process extends Context.Tag("synod/swarm/Process")<Process, Scope.Scope>() {}

type System = ActorSystem.ActorSystem | Process

const events = {
  AskTimeout: "actors: an ask times out",
  ActorTerminated: "actors: an ask ends with its actor or its node",
  MailboxFull: "actors: an ask finds a full mailbox"
}

export const actors: Workload = {
  name: "actors",
  rareEvents: [...rareEvents, ...Object.values(events)],
  fits: () => true,
  draw: (run, use) =>
    Effect.sync(() => {
      const { configuration: { tempo }, draws } = run
      const witness = new Witness(run)
      const office = new Office(run, witness)
      const options = { heartbeat: draws.size(tempo / 4, tempo), lostAfter: draws.size(tempo / 2, 6 * tempo) }
      const mailbox = Mailbox.bounded(draws.size(2, 64))
      run.onEvent(({ kind, node }) => kind === "kill" && witness.onProcessEnd(node))
      const open = (node: string) =>
        Effect.gen(function*() {
          const ref = yield* ActorSystem.spawn(desk(witness), { name: "desk", mailbox })
          witness.onStart(ref.address)
          yield* Receptionist.register(desks, ref)
          yield* Effect.addFinalizer(() => Effect.sync(() => witness.onProcessEnd(node)))
          return yield* Effect.scope
        })
      return use<System>({
        layer: ({ node }) =>
          Layer.suspend(() =>
            Layer.provideMerge(
              Layer.scoped(Process, open(node)),
              ActorSystem.layer({ ...options, node, nodes: run.members() })
            )
          ),
        clients: (at) =>
          callers(run, draws.between(2, 4), (draws) => at(draws.pick(run.members()), office.visit(draws))),
        settle: (at) => office.settle(at),
        judge: () => {}
      })
    })
}

class Office {
  /** All workers, by their addresses. */
  private readonly workers: Array<Worker["address"]> = []
  private numbers = 0

  constructor(private readonly run: Run, private readonly witness: Witness) {}

  /** Some operations with one desk. */
  visit(draws: Draws): Effect.Effect<void, never, System> {
    return Effect.gen(this, function*() {
      const found = yield* Receptionist.find(desks)
      if (found.length === 0) return
      const target = draws.pick(found)
      yield* draws.pick([
        () => this.tell(target, draws),
        () => this.ask(target, draws),
        () => Effect.all([this.tell(target, draws), this.ask(target, draws)], { concurrency: "unbounded" }),
        () => this.employ(target, draws.pick(found), draws),
        () => this.route(draws)
      ])()
    })
  }

  private tell(target: ActorRef.ActorRef<Note>, draws: Draws): Effect.Effect<void> {
    return Effect.gen(this, function*() {
      const { tempo } = this.run.configuration
      const sender = ++this.numbers
      for (let number = 0, count = draws.size(1, 20); number < count; number++) {
        yield* ActorRef.tell(
          target,
          new Note({ sender, number, millis: draws.chance(0.2) ? draws.size(1, tempo / 5) : 0 })
        )
        if (draws.chance(0.2)) yield* Effect.sleep(draws.size(1, tempo))
      }
    })
  }

  /** Returns why there was no answer. */
  private ask(target: ActorRef.ActorRef<Echo>, draws: Draws): Effect.Effect<string | undefined> {
    const { run } = this
    const [text, fails] = [`request ${++this.numbers}`.padEnd(draws.size(1, 500)), draws.chance(0.2)]
    const answered = (answer: string, isFailure: boolean) => {
      if (answer !== text || isFailure !== fails) run.violation("an ask gets its own answer", `${answer} for ${text}`)
      return undefined
    }
    return Effect.match(ActorRef.ask(target, new Echo({ text, fails }), { timeout: this.patience(draws) }), {
      onSuccess: (answer) => answered(answer, false),
      onFailure: (error) => {
        if (typeof error === "string") return answered(error, true)
        run.count(events[error._tag])
        return error.message
      }
    })
  }

  private patience(draws: Draws): number {
    return draws.size(1, 10) * this.run.configuration.tempo
  }

  /** Hires a worker at one desk, and lets another desk and this caller watch it. */
  private employ(employer: Desk, watcher: Desk, draws: Draws): Effect.Effect<void, never, System> {
    return Effect.gen(this, function*() {
      const system = yield* ActorSystem.ActorSystem
      const worker = yield* ActorRef.ask(employer, new Hire(), { timeout: this.patience(draws) })
      this.workers.push(worker.address)
      yield* ActorRef.tell(watcher, new Follow({ worker }))
      const watch = this.witness.onWatch(system.node, worker.address)
      yield* Effect.forkIn(
        Effect.map(system.await(worker), ({ reason }) => this.witness.onTerminated(watch, reason._tag)),
        yield* Process
      )
      yield* this.tell(worker, draws)
      if (draws.chance(0.6)) yield* ActorRef.tell(worker, new Quit({ crashes: draws.chance(0.3) }))
      yield* this.ask(worker, draws)
    }).pipe(Effect.catchAll(({ _tag }) => Effect.sync(() => this.run.count(events[_tag]))))
  }

  /** Asks any desk through a router. */
  private route(draws: Draws): Effect.Effect<unknown, never, System> {
    return Effect.acquireUseRelease(
      Effect.orDie(Router.group(desks, { strategy: "round-robin" })),
      (router) => Effect.repeatN(Effect.suspend(() => this.ask(router, draws)), 2),
      (router) => ActorSystem.stop(router)
    )
  }

  settle(at: At<System>): Effect.Effect<void> {
    const { run, witness } = this
    const listing = Effect.map(Receptionist.find(desks), (found) => {
      // a node that was removed from the cluster may still run
      const isRight = found.every(({ address }) => witness.isAlive(address)) &&
        run.members().every((member) => found.some(({ address }) => address.node === member))
      return isRight ? undefined : `it lists ${found.map(({ address }) => nameOf(address)).join(", ")}`
    })
    const asking = Effect.flatMap(Receptionist.find(desks), Effect.forEach((one) => this.ask(one, run.draws))).pipe(
      Effect.map((obstacles) => obstacles.find((one) => one !== undefined))
    )
    const dismissal = Effect.flatMap(
      ActorSystem.ActorSystem,
      (system) =>
        Effect.forEach(this.workers.filter(({ node }) => node === system.node), (address) => {
          witness.onEnd(address)
          return system.stop(system.refAt(address))
        })
    )
    return Effect.all([
      atEachMember(run, at, "each node lists all desks", listing),
      atEachMember(run, at, "each node can ask each desk", asking),
      Effect.suspend(() =>
        Effect.forEach(new Set(this.workers.map(({ node }) => node)), (node) => at(node, dismissal))
      ),
      run.eventually("each watch fires", Effect.sync(() => witness.silentWatch))
    ], { discard: true })
  }
}
