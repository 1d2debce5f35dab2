/**
 * Actors on several nodes. Callers find the desks of the other nodes, tell and ask them, hire workers there, watch these
 * and end them. Workers on threads do the same. `Witness` judges what the actors see.
 *
 * After the healing, each node lists all desks and can ask them. Floods, streams and publications arrive completely.
 * Each watch fires when its worker has ended, and no actor is left of a stream. The bytes of registrations are linear in
 * their number, and no node keeps looking for one that has left.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Actor from "../../../../src/actor/Actor.js"
import * as ActorRef from "../../../../src/actor/ActorRef.js"
import * as ActorSystem from "../../../../src/actor/ActorSystem.js"
import * as ActorThread from "../../../../src/actor/ActorThread.js"
import * as Mailbox from "../../../../src/actor/Mailbox.js"
import * as Receptionist from "../../../../src/actor/Receptionist.js"
import * as Router from "../../../../src/actor/Router.js"
import * as Topic from "../../../../src/actor/Topic.js"
import { Threads } from "../../../../src/lab/testing/internal/nodes/threads.js"
import { Network } from "../../../../src/network/Network.js"
import { makeStopwatch } from "../../../../src/time/Durations.js"
import { lostAfterOf } from "../../clusterNode.js"
import type { Draws } from "../../Draws.js"
import { injected } from "../../Watchdog.js"
import type { At, Run, Workload } from "../../Workload.js"
import { callers, together } from "../callers.js"
import { atEachMember } from "../clients.js"
import type { Desk, Worker } from "./cast.js"
import {
  bulletin,
  Compare,
  Count,
  desk,
  desks,
  Echo,
  Errand,
  Follow,
  Hire,
  Note,
  pools,
  Quit,
  visitors,
  worker
} from "./cast.js"
import * as Crowding from "./crowding.js"
import { Lifetime } from "./Lifetime.js"
import { endsAtAnySize, inTrace, keepsFailures, keepsTrace } from "./transparency.js"
import { Wiretap } from "./Wiretap.js"
import { nameOf, rareEvents, Witness } from "./Witness.js"
import { workshop } from "./workshop.js"

/** The Scope of a process, for the fibers that outlive their caller. */
class Process extends Context.Service<Process, Scope.Scope>()("synod/swarm/Process") {}

type System = ActorSystem.ActorSystem | Process

const events = {
  AskTimeout: "actors: an ask times out",
  ActorTerminated: "actors: an ask ends with its actor or its node",
  MailboxFull: "actors: an ask finds a full mailbox"
}

/** A node that no member has in its options. It opens an actor system for each job. */
const passer = "passer"

const nodeHeartbeat = 1_000

/** Its subscribers drop messages, so only a node that does not answer could make a publisher wait. */
const ticker = Topic.make("ticker", [Note])
const screen = Actor.make("screen", { messages: [Note], initial: () => 0 }).on({ Note: (n) => n })

const brokenStream = "actors: a stream fails"
const deadThread = "actors: a thread dies"

export const actors: Workload = {
  name: "actors",
  rareEvents: [...rareEvents, ...Crowding.rareEvents, ...Object.values(events), brokenStream, deadThread],
  fits: () => true,
  draw: (run, use) =>
    Effect.sync(() => {
      const { configuration: { tempo }, draws } = run
      const witness = new Witness(run)
      const office = new Office(run, witness)
      const options = {
        heartbeat: draws.size(tempo / 4, tempo),
        lostAfter: draws.size(tempo / 2, 6 * tempo),
        // the actor system of a node has these times
        ...run.configuration.isOnNode &&
          { heartbeat: nodeHeartbeat, lostAfter: Math.max(5_000, 2 * lostAfterOf(run.configuration)) },
        tracing: run.allows("tracing")
      }
      const mailbox = Mailbox.bounded(draws.size(2, 64))
      run.onEvent(({ kind, node }) => {
        if (kind === "pause") office.pauses.push(node)
        if (kind === "kill" || kind === "stop") witness.onProcessEnd(node) // a desk can begin a watch during the stop
        if (kind === "kill" || kind === "stop") office.threadsOf(node).running.forEach((kill) => kill())
      })
      const strategy = draws.pick(["round-robin", "random", { hash: ({ _tag }: { readonly _tag: string }) => _tag }])
      const pool = (node: string) => {
        const options = { name: "pool", size: 2, strategy, intensity: 1_000 }
        if (!run.allows("threads")) return Router.pool(worker(witness), options)
        run.used("threads")
        return office.threadsOf(node).provide(Router.pool(ActorThread.make("file:///worker", worker(witness)), options))
      }
      const open = (node: string) =>
        Effect.gen(function*() {
          const ref = yield* ActorSystem.spawn(desk(witness), { name: "desk", mailbox })
          witness.onStart(ref.address)
          yield* Receptionist.register(desks, ref)
          yield* Topic.subscribe(bulletin, ref)
          yield* Topic.subscribe(
            ticker,
            yield* ActorSystem.spawn(screen, { mailbox: Mailbox.bounded(8, "drop-oldest") })
          )
          yield* Receptionist.register(
            pools,
            yield* pool(node)
          )
          yield* Effect.addFinalizer(() => Effect.sync(() => witness.onProcessEnd(node)))
          return yield* Effect.scope
        })
      return use<System>({
        layer: ({ node }) =>
          Layer.suspend(() =>
            Layer.provideMerge(
              Layer.effect(Process, open(node)),
              Layer.provide(ActorSystem.layer({ ...options, node, nodes: run.members() }), office.wiretap.layer())
            )
          ),
        layerOnNode: ({ node }) => Layer.effect(Process, open(node)),
        nodeOptions: { tracing: options.tracing, network: (own) => Layer.provide(office.wiretap.layer(), own) },
        guests: {
          names: run.allows("passing nodes") ? [passer] : [],
          layer: () =>
            Layer.merge(
              ActorSystem.layerLocal(),
              Layer.effect(
                Process,
                Effect.flatMap(Network, (network) => {
                  office.jobLayer = Layer.provide(
                    ActorSystem.layer({ ...options, node: passer }),
                    Layer.succeed(Network, network)
                  ).pipe(Layer.orDie)
                  return Effect.scope
                })
              )
            )
        },
        clients: (at) =>
          callers(run, draws.between(2, 4), (draws, caller) => {
            if (caller === 0 && run.allows("passing nodes") && draws.chance(0.3)) return office.job(at, draws)
            if (run.allows("long faults") && draws.chance(0.05)) {
              const untilLost = 2 * options.heartbeat + options.lostAfter
              run.strike(draws.pick(run.members()), draws.pick(["pause", "isolation"]), draws.between(1, 4) * untilLost)
            }
            const isTicking = run.allows("topics") && draws.chance(0.05)
            const visit = isTicking ? office.tick(draws, options.heartbeat) : office.visit(draws)
            if (options.tracing) run.used("tracing")
            return at(draws.pick(run.members()), options.tracing && draws.chance(0.3) ? inTrace(visit) : visit)
          }),
        settle: (at) => office.settle(at),
        judge: () => {}
      })
    })
}

class Office {
  readonly wiretap = new Wiretap()
  /** The node of each pause so far. */
  readonly pauses: Array<string> = []
  /** An actor system on the network of the present process of `passer`. Set when that starts. */
  jobLayer!: Layer.Layer<ActorSystem.ActorSystem>
  /** All workers, by their addresses. */
  private readonly workers: Array<Worker["address"]> = []
  private readonly threads = new Map<string, Threads>()
  private numbers = 0

  constructor(private readonly run: Run, private readonly witness: Witness) {}

  threadsOf(node: string): Threads {
    const threads = this.threads.get(node) ?? new Threads(worker(this.witness))
    this.threads.set(node, threads)
    return threads
  }

  /** Some operations with one desk. */
  visit(draws: Draws): Effect.Effect<void, never, System> {
    return Effect.gen({ self: this }, function*() {
      const found = yield* Receptionist.find(desks)
      if (found.length === 0) return
      const target = draws.pick(found)
      const optional = (feature: string, operation: () => Effect.Effect<unknown, never, System>) => {
        const used = () => (this.run.used(feature), operation())
        return this.run.allows(feature) ? [used] : []
      }
      const tell = (note: Note) => ActorRef.tell(target, note)
      yield* draws.pick([
        () => this.tell(tell, draws),
        () => this.ask(target, draws),
        () => together([this.tell(tell, draws), this.ask(target, draws)]),
        () => this.employ(target, draws.pick(found), draws),
        ...optional("group routers", () => this.route(draws)),
        ...optional(
          "remote pools",
          () => Effect.flatMap(Receptionist.find(pools), Effect.forEach((pool) => this.ask(pool, draws)))
        ),
        ...optional("forwarded asks", () => this.ask(target, draws, draws.pick(found).address.node)),
        ...optional("topics", () => this.tell((note) => Topic.publish(bulletin, note), draws)),
        ...optional(
          "topics",
          () => this.tell((note) => draws.chance(0.7) ? Topic.publish(bulletin, note) : tell(note), draws)
        ),
        ...optional("streams of actors", () => this.read(target, draws)),
        ...optional(
          "floods",
          () => Effect.ignore(Effect.timeout(this.flood(target, draws.size(30, 400)), this.patience(draws)))
        ),
        ...optional(
          "registrations",
          () => this.register(draws.size(2, 60), draws.pick([0, 200]), draws.size(1, this.run.configuration.tempo))
        ),
        ...optional("lifetimes", () => Effect.repeat(this.live(draws), { times: 1 })),
        ...optional("own messages", () => Crowding.tellItself(this.run, draws)),
        ...optional("cycles of mailboxes", () => Crowding.waitInRing(this.run, draws)),
        ...optional("clean stops", () => Crowding.closeWithMessages(this.run, draws)),
        ...optional("small messages", () => endsAtAnySize(target, this.patience(draws))),
        ...optional("supervised groups", () => workshop(this.run, ++this.numbers, draws)),
        ...optional(
          "threads",
          () => Effect.flatMap(Receptionist.find(pools), (all) => this.disturb(draws.pick(all), draws))
        ),
        ...optional("threads", () => this.sendOut(draws))
      ])()
    })
  }

  /** Cuts another node off, and publishes more than its window. No message may wait until that node is lost. */
  tick(draws: Draws, heartbeat: number): Effect.Effect<void, never, System> {
    return Effect.gen({ self: this }, function*() {
      const { pauses, run } = this
      const { node } = yield* ActorSystem.ActorSystem
      const other = draws.pick(run.members())
      if (other !== node && run.allows("long faults")) run.strike(other, "isolation", 4 * heartbeat)
      const now = yield* makeStopwatch
      for (let number = 0; number < 150; number++) {
        const begun = now()
        const earlierPauses = pauses.length
        yield* Topic.publish(ticker, new Note({ sender: 0, number, millis: 0 }))
        if (now() - begun <= 2 * heartbeat || pauses.includes(node, earlierPauses)) continue
        run.violation("a topic does not wait for a silent node", `${node} has waited ${now() - begun} ms`)
      }
    })
  }

  private live(draws: Draws): Effect.Effect<void, never, System> {
    return Effect.gen({ self: this }, function*() {
      const [{ node }, { length }] = [yield* ActorSystem.ActorSystem, this.pauses]
      yield* new Lifetime(this.run, draws, yield* makeStopwatch, () => this.pauses.includes(node, length)).perform()
    })
  }

  /** A node opens an actor system, tells a desk 20 notes, and closes the system at once. Returns the sender. */
  job(at: At<System>, draws: Draws): Effect.Effect<Option.Option<number>> {
    return Effect.flatMap(at(draws.pick(this.run.members()), Receptionist.find(desks)), (found) => {
      if (found._tag === "None" || found.value.length === 0) return Effect.succeedNone
      const { address } = draws.pick(found.value)
      const tell = Effect.flatMap(ActorSystem.ActorSystem, ({ refAt }) => this.flood(refAt(address) as Desk, 20))
      this.run.used("passing nodes")
      return at(passer, Effect.suspend(() => Effect.provide(tell, this.jobLayer)))
    })
  }

  /** Lets a thread of this node work with the desks, perhaps while a thread dies. */
  private sendOut(draws: Draws): Effect.Effect<void, never, System> {
    const errand = Effect.gen({ self: this }, function*() {
      const target = draws.pick(yield* Receptionist.find(desks))
      if (target === undefined) return
      const send = (note: Note) => draws.chance(0.5) ? Topic.publish(bulletin, note) : ActorRef.tell(target, note)
      yield* draws.pick<() => Effect.Effect<unknown, never, ActorSystem.ActorSystem>>([
        () => this.tell(send, draws),
        () => Effect.andThen(this.flood(target, draws.size(30, 400)), this.ask(target, draws)),
        () => this.read(target, draws),
        () => this.route(draws),
        () => this.dismiss(target, draws)
      ])()
    })
    const work = this.onThread(Effect.ignore(Effect.timeout(errand, this.patience(draws))), this.patience(draws))
    if (draws.chance(0.7)) return work
    return together([work, Effect.flatMap(ownPool, (pool) => this.disturb(pool, draws))])
  }

  /** Runs an effect in the handler of a worker of this node's pool. */
  private onThread(
    errand: Effect.Effect<unknown, never, ActorSystem.ActorSystem>,
    timeout: number
  ): Effect.Effect<void, never, System> {
    const request = new Errand({ number: this.witness.errands.push(errand) - 1 })
    return Effect.flatMap(
      ownPool,
      (pool) => pool ? Effect.ignore(ActorRef.ask(pool, request, { timeout })) : Effect.void
    )
  }

  /** Hires a worker, and waits for its end. The watch may end with its thread, so it counts only when it fires. */
  private dismiss(employer: Desk, draws: Draws): Effect.Effect<void, never, ActorSystem.ActorSystem> {
    return Effect.ignore(Effect.gen({ self: this }, function*() {
      const { witness } = this
      const worker = yield* ActorRef.ask(employer, new Hire(), { timeout: this.patience(draws) })
      this.workers.push(worker.address)
      const quit = ActorRef.tell(worker, new Quit({ crashes: draws.chance(0.3) }))
      const { reason } = yield* Effect.zipWith(ActorSystem.await(worker), quit, (end) => end, { concurrent: true })
      const [node] = (yield* ActorSystem.ActorSystem).node.split("~") // a thread's name begins with that of its node
      witness.onTerminated(witness.onWatch(node!, worker.address), reason._tag)
    }))
  }

  private tell<R>(send: (note: Note) => Effect.Effect<void, never, R>, draws: Draws): Effect.Effect<void, never, R> {
    return Effect.gen({ self: this }, function*() {
      const { tempo } = this.run.configuration
      const sender = ++this.numbers
      for (let number = 0, count = draws.size(1, 20); number < count; number++) {
        yield* send(new Note({ sender, number, millis: draws.chance(0.2) ? draws.size(1, tempo / 5) : 0 }))
        if (draws.chance(0.2)) yield* Effect.sleep(draws.size(1, tempo))
      }
    })
  }

  /** Tells more notes than a mailbox and a window hold. The first one keeps the receiver busy. Returns the sender. */
  private flood(target: Desk, count: number): Effect.Effect<number> {
    const sender = ++this.numbers
    const notes = Array.from(
      { length: count },
      (_, number) => new Note({ sender, number, millis: number === 0 ? 50 : 0 })
    )
    return Effect.as(Effect.forEach(notes, (note) => ActorRef.tell(target, note), { discard: true }), sender)
  }

  /** Reads a stream, or its beginning. Returns why it has failed. */
  private read(target: ActorRef.ActorRef<Count>, draws: Draws): Effect.Effect<string | undefined> {
    const { run } = this
    const length = draws.size(1, 100)
    const wanted = draws.chance(0.3) ? draws.between(1, length) : length + 1
    let next = 0
    const numbers = Stream.take(
      ActorRef.stream(target, new Count({ length }), { timeout: this.patience(draws) }),
      wanted
    )
    return Stream.runForEach(numbers, (number) =>
      Effect.sync(() => {
        if (number !== next++) run.violation("a stream has no gap", `${number} is at the position ${next - 1}`)
      })).pipe(Effect.match({
        onSuccess: () =>
          void (next < Math.min(length, wanted) && run.violation("a stream ends completely", `${next} of ${length}`)),
        onFailure: ({ message }) => (run.count(brokenStream), message)
      }))
  }

  /** Gives a pool work, while one of its routees crashes or its thread dies. */
  private disturb(pool: Worker | undefined, draws: Draws): Effect.Effect<void, never, System> {
    if (pool === undefined) return Effect.void
    const death = Effect.sync(() => {
      const [kill] = draws.shuffled([...this.threadsOf(pool.address.node).running])
      if (kill === undefined || this.run.isHealed()) return
      this.run.count(deadThread)
      kill(new Error(injected))
    })
    const fault = draws.pick([death, ActorRef.tell(pool, new Quit({ crashes: true }))])
    return together([this.ask(pool, draws), this.read(pool, draws), Effect.delay(fault, draws.size(1, 30))])
  }

  /** A node tells its last notes while it stops. Returns their sender. */
  private farewell(target: Desk, count: number): Effect.Effect<number, never, System> {
    const sender = ++this.numbers
    const notes = Array.from({ length: count }, (_, number) => new Note({ sender, number, millis: 0 }))
    const tell = Effect.sync(() => notes.forEach((note) => ActorRef.unsafeTell(target, note)))
    return Effect.as(Effect.flatMap(Process, (scope) => Scope.addFinalizer(scope, tell)), sender)
  }

  /** Registers many actors for a short time. */
  private register(count: number, nameLength: number, millis: number): Effect.Effect<unknown, never, System> {
    const one = Effect.acquireRelease(
      Effect.orDie(ActorSystem.spawn({ ...worker(this.witness), name: "visitor".padEnd(nameLength, "s") })),
      (ref) => ActorSystem.stop(ref)
    )
    return Effect.flatMap(one, (ref) => Receptionist.register(visitors, ref)).pipe(
      Effect.repeat({ times: count - 1 }),
      Effect.andThen(Effect.sleep(millis)),
      Effect.scoped
    )
  }

  /** Compares the bytes of few registrations with those of many. */
  private growth(): Effect.Effect<string | undefined, never, System> {
    const { run: { configuration: { tempo } }, wiretap } = this
    const cost = (count: number) =>
      Effect.suspend(() => {
        const { bytes } = wiretap
        return Effect.map(
          Effect.andThen(this.register(count, 0, tempo / 4), Effect.sleep(tempo / 4)),
          () => wiretap.bytes - bytes
        )
      })
    return Effect.zipWith(
      cost(10),
      cost(50),
      (few, many) => many <= 8 * few ? undefined : `10 take ${few} bytes, and 50 take ${many}`
    )
  }

  /** Waits for at least three heartbeats. A node that was lost is contacted less and less often. */
  private silence(): Effect.Effect<string | undefined> {
    return Effect.gen({ self: this }, function*() {
      const before = this.wiretap.contactsOf(passer)
      const { isOnNode, tempo } = this.run.configuration
      yield* Effect.sleep(3 * (isOnNode === true ? nodeHeartbeat : tempo))
      return this.wiretap.contactsOf(passer) === before ? undefined : `${passer} is still contacted`
    })
  }

  /** Requires that an effect makes a number of notes arrive. It returns their sender. */
  private arrive(
    property: string,
    count: number,
    send: (member: string) => Effect.Effect<Option.Option<number>>,
    after: (node: string) => Effect.Effect<void> = () => Effect.void
  ): Effect.Effect<void> {
    const { run, witness } = this
    // a session that the faults have doomed may still end, and take messages with it
    return run.eventually(
      property,
      Effect.gen(function*() {
        const node = run.draws.pick(run.members())
        const sender = yield* send(node)
        yield* after(node)
        if (sender._tag === "None") return "the sender is down"
        const missing = () => count - witness.arrivalsOf(sender.value)
        for (let i = 0; i < 20 && missing() > 0; i++) yield* Effect.sleep(run.configuration.tempo / 2)
        return missing() <= 0 ? undefined : `${missing()} of ${count} notes are missing`
      })
    )
  }

  /** Returns why there was no answer. */
  private ask(
    target: ActorRef.ActorRef<Echo>,
    draws: Draws,
    forwardTo?: string,
    onLost?: (node: string) => void
  ): Effect.Effect<string | undefined> {
    const { run } = this
    const [text, fails] = [`request ${++this.numbers}`.padEnd(draws.size(1, 500)), draws.chance(0.2)]
    const answered = (answer: string, isFailure: boolean) => {
      if (answer !== text || isFailure !== fails) run.violation("an ask gets its own answer", `${answer} for ${text}`)
      return undefined
    }
    return Effect.match(ActorRef.ask(target, new Echo({ text, fails, forwardTo }), { timeout: this.patience(draws) }), {
      onSuccess: (answer) => answered(answer, false),
      onFailure: (error) => {
        if (typeof error === "string") return answered(error, true)
        run.count(events[error._tag])
        if (error._tag === "ActorTerminated" && error.reason._tag === "NodeLost") onLost?.(error.address.node)
        return error.message
      }
    })
  }

  private askAll<M>(key: Receptionist.Key<Echo | M>): Effect.Effect<string | undefined, never, System> {
    return Effect.flatMap(Receptionist.find(key), Effect.forEach((one) => this.ask(one, this.run.draws))).pipe(
      Effect.map((obstacles) => obstacles.find((one) => one !== undefined))
    )
  }

  private patience(draws: Draws): number {
    return draws.size(1, 10) * this.run.configuration.tempo
  }

  /** Hires a worker at one desk, and lets another desk and this caller watch it. */
  private employ(employer: Desk, watcher: Desk, draws: Draws): Effect.Effect<void, never, System> {
    return Effect.gen({ self: this }, function*() {
      const system = yield* ActorSystem.ActorSystem
      const worker = yield* ActorRef.ask(employer, new Hire(), { timeout: this.patience(draws) })
      this.workers.push(worker.address)
      if (JSON.stringify(worker) !== `"${nameOf(worker.address)}"`) {
        this.run.violation("a ref prints as its address", nameOf(worker.address))
      }
      yield* ActorRef.tell(watcher, new Follow({ worker }))
      const watch = this.witness.onWatch(system.node, worker.address)
      yield* Effect.forkIn(
        Effect.map(system.await(worker), ({ reason }) => this.witness.onTerminated(watch, reason._tag)),
        yield* Process
      )
      yield* this.tell((note) => ActorRef.tell(worker, note), draws)
      if (
        !(yield* ActorRef.ask(watcher, new Compare({ one: worker, other: worker }), { timeout: this.patience(draws) }))
      ) {
        this.run.violation("a ref arrives as one object", nameOf(worker.address))
      }
      if (draws.chance(0.6)) yield* ActorRef.tell(worker, new Quit({ crashes: draws.chance(0.3) }))
      yield* this.ask(worker, draws)
    }).pipe(Effect.catch(({ _tag }) => Effect.sync(() => this.run.count(events[_tag]))))
  }

  /** Asks any desk through a router. */
  private route(draws: Draws): Effect.Effect<unknown, never, ActorSystem.ActorSystem> {
    return Effect.acquireUseRelease(
      Effect.orDie(Router.group(desks, { strategy: "round-robin" })),
      (router) => Effect.repeat(this.askRouter(router, draws), { times: 2 }),
      (router) => ActorSystem.stop(router)
    )
  }

  /** A router that has the desk of its own node chooses none behind a broken link. */
  private askRouter(router: Desk, draws: Draws): Effect.Effect<unknown, never, ActorSystem.ActorSystem> {
    const { run, wiretap, witness } = this
    return Effect.flatMap(Receptionist.find(desks), (found) => {
      const [{ node }, began] = [router.address, run.now()]
      const own = found.find(({ address }) => address.node === node)
      const cut = found.map(({ address }) => address.node).filter((other) => wiretap.isCut(node, other))
      return this.ask(router, draws, undefined, (lost) => {
        const isStillCut = run.now() === began && cut.some((other) => other === lost && wiretap.isCut(node, other))
        if (isStillCut && own !== undefined && witness.isAlive(own.address)) {
          run.violation("a router prefers reachable routees", `${node} has chosen ${lost}`)
        }
      })
    })
  }

  settle(at: At<System>): Effect.Effect<void> {
    const { run, witness } = this
    const listing = Effect.map(Receptionist.find(desks), (found) => {
      // a node that was removed from the cluster may still run
      const isRight = found.every(({ address }) => witness.isAlive(address)) &&
        run.members().every((member) => found.some(({ address }) => address.node === member))
      return isRight ? undefined : `it lists ${found.map(({ address }) => nameOf(address)).join(", ")}`
    })
    const dismissal = Effect.flatMap(
      ActorSystem.ActorSystem,
      (system) =>
        Effect.forEach(this.workers.filter(({ node }) => node === system.node), (address) => {
          witness.onEnd(address)
          return system.stop(system.refAt(address))
        })
    )
    const farDesk = Effect.zipWith(
      ActorSystem.ActorSystem,
      Receptionist.find(desks),
      ({ node }, found) => found.find(({ address }) => address.node !== node) ?? found[0]!
    )
    const notice = Effect.suspend(() => {
      const sender = ++this.numbers
      return Effect.as(Topic.publish(bulletin, new Note({ sender, number: 0, millis: 0 })), sender)
    })
    const ifAllowed = (feature: string, check: () => Effect.Effect<void>) =>
      run.allows(feature) ? Effect.suspend(check) : Effect.void
    const atAnyMember = (property: string, check: Effect.Effect<string | undefined, never, System>) =>
      atEachMember({ ...run, members: () => [run.draws.pick(run.members())] }, at, property, check)
    const afar = (property: string, check: typeof keepsTrace) =>
      atAnyMember(property, Effect.flatMap(farDesk, (one) => check(one, 10 * run.configuration.tempo)))
    return Effect.all([
      atEachMember(run, at, "each node lists all desks", listing),
      atEachMember(run, at, "each node can ask each desk", this.askAll(desks)),
      afar("a declared failure arrives unchanged", keepsFailures),
      afar("an ask of any size ends", endsAtAnySize),
      ifAllowed("tracing", () => afar("a trace follows its message", keepsTrace)),
      ifAllowed("registrations", () => atAnyMember("the cost of registrations is linear", this.growth())),
      ifAllowed("passing nodes", () => this.arrive("the notes of a job arrive", 20, () => this.job(at, run.draws))),
      ifAllowed("passing nodes", () => run.eventually("a node that has left is forgotten", this.silence())),
      ifAllowed(
        "floods",
        () =>
          this.arrive(
            "a flood arrives",
            200,
            (node) => at(node, Effect.flatMap(farDesk, (one) => this.flood(one, 200)))
          )
      ),
      ifAllowed("threads", () => {
        const send = Effect.suspend(() => {
          let sender = 0
          const flood = Effect.map(Effect.flatMap(farDesk, (one) => this.flood(one, 300)), (number) => sender = number)
          return Effect.map(this.onThread(flood, 20 * run.configuration.tempo), () => sender)
        })
        return this.arrive("the flood of a thread arrives", 300, (node) => at(node, send))
      }),
      ifAllowed(
        "topics",
        () => this.arrive("each subscriber gets a publication", run.members().length, (node) => at(node, notice))
      ),
      ifAllowed(
        "streams of actors",
        () => atEachMember(run, at, "a stream arrives", Effect.flatMap(farDesk, (one) => this.read(one, run.draws)))
      ),
      ifAllowed("remote pools", () => atEachMember(run, at, "each node can ask each pool", this.askAll(pools))),
      Effect.suspend(() =>
        Effect.forEach(new Set(this.workers.map(({ node }) => node)), (node) => at(node, dismissal))
      ),
      run.eventually("each watch fires", Effect.sync(() => witness.silentWatch)),
      atEachMember(run, at, "nothing is left of streams and registrations", leftovers),
      ifAllowed("goodbye", () => {
        if (run.members().length === 1) return Effect.void
        run.used("goodbye")
        const send = Effect.flatMap(farDesk, (one) => this.farewell(one, 20))
        return this.arrive("the last notes of a node arrive", 20, (node) => at(node, send), run.restart)
      })
    ], { discard: true })
  }
}

const ownPool = Effect.zipWith(
  ActorSystem.ActorSystem,
  Receptionist.find(pools),
  ({ node }, all) => all.find(({ address }) => address.node === node)
)

const pathsOf = (nodes: ReadonlyArray<ActorSystem.TreeNode>): ReadonlyArray<string> =>
  nodes.flatMap(({ address, children }) => [address.path, ...pathsOf(children)])

const leftovers: Effect.Effect<string | undefined, never, System> = Effect.gen(function*() {
  const streams = pathsOf(yield* (yield* ActorSystem.ActorSystem).tree).filter((path) =>
    /\/(stream|reader)-/.test(path)
  )
  const listed = (yield* Receptionist.find(visitors)).map(({ address }) => nameOf(address))
  return [...streams, ...listed].join(", ") || undefined
})
