/**
 * Random trees of groups, pools and actors that start further ones. Handlers, `initial`, finalizers and pipes ask and
 * tell actors above, below and beside them, and some crash.
 *
 * Laws: children begin in order and end in reverse order, and an actor has one instance at a time. A group gives up above
 * its limit, and not below it. Unless the root has given up, all actors come to answer again, under their first refs. No
 * ask times out and no handler is interrupted, so no restart or stop has waited for an actor that was waiting for it. A
 * request that "has not run" never begins, a told message is handled or a dead letter, and nothing outlives the root.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Actor from "../../../../src/actor/Actor.js"
import * as ActorRef from "../../../../src/actor/ActorRef.js"
import * as ActorSystem from "../../../../src/actor/ActorSystem.js"
import type { Cell } from "../../../../src/actor/internal/Cell.js"
import { systemBehind } from "../../../../src/actor/internal/SystemImpl.js"
import * as Mailbox from "../../../../src/actor/Mailbox.js"
import * as Router from "../../../../src/actor/Router.js"
import * as Supervision from "../../../../src/actor/Supervision.js"
import type { Draws } from "../../Draws.js"
import { injected } from "../../Watchdog.js"
import type { Run } from "../../Workload.js"
import { group } from "../groups/group.js"
import { Judge, rareEvents } from "./Judge.js"
import { ancestors, describe, drawTree, type Node, subtree, type Supervisor, type Worker } from "./shape.js"

/** `hops` limits the further jobs that a job causes. */
const payload = { job: Schema.Int, hops: Schema.Int }
class Task extends Actor.Message("Task", payload) {}
class Query extends Actor.Request("Query", { payload, success: Schema.Void }) {}
class Piped extends Actor.Message("Piped") {}

type Ref = ActorRef.ActorRef<Task | Query>
type Group = Supervision.Group<ReadonlyArray<Supervision.AnySpec>>

/** Far more than all work of a tree takes. */
const patienceMillis = 10_000

export const trees = group("trees of supervisors", Object.values(rareEvents), (run) => {
  let count = 0
  const open = new Map<Judge, string>()
  run.onEvent(({ kind, node }) => {
    for (const [judge, home] of open) {
      judge.isOver ||= node === home && (kind === "kill" || kind === "stop")
      judge.wasPaused ||= node === home && kind === "pause"
    }
  })
  return {
    layer: () => Layer.empty,
    operation: (draws, node) =>
      Effect.suspend(() => {
        const trial = new Trial(run, draws, `tree ${++count} at ${node}`)
        open.set(trial.judge, node)
        return trial.perform().pipe(
          Effect.provide(Layer.fresh(ActorSystem.layerLocal({ node }))),
          Effect.ensuring(Effect.sync(() => open.delete(trial.judge))),
          Effect.andThen(Effect.sleep(run.isHealed() ? 0 : 4 * run.configuration.tempo))
        )
      })
  }
})

class Trial {
  readonly judge: Judge
  private readonly root: Supervisor
  /** The refs of actors and pools, as the spawns have returned them. */
  private readonly refs = new Map<Node, Ref>()
  private readonly mailbox: Mailbox.Mailbox
  private crashRate = 0
  private jobs = 0
  private isStopping: (node: Node) => boolean = () => false

  constructor(run: Run, private readonly draws: Draws, name: string) {
    this.root = drawTree(draws)
    this.judge = new Judge(run, name, this.root, (node) => this.isStopping(node))
    this.mailbox = Mailbox.bounded(draws.pick([1, 2, 64]))
    this.judge.tell(describe(this.root))
  }

  perform() {
    const { draws, judge, root } = this
    return Effect.gen({ self: this }, function*() {
      const system = systemBehind(yield* ActorSystem.ActorSystem)
      system.events.listen((event) => judge.onEvent(event))
      system.deadLetters.listen(({ message }) => judge.onDeadLetter((message as Task).job))
      this.isStopping = ({ path }) => {
        const descend = (cell: Cell | undefined, id: string) => (cell?.children ?? system.roots).get(id)
        return path.split("/").slice(1).reduce(descend, undefined)?.stopRequested === true
      }

      const top = yield* this.spawn(root).pipe(Effect.orDie)
      this.crashRate = draws.pick([0.05, 0.15, 0.3])
      const client = Effect.suspend(() => Effect.andThen(this.send(Infinity, 3), this.pause()))
      yield* Effect.replicateEffect(Effect.replicateEffect(client, draws.between(2, 6)), 3, { concurrency: 3 })
      if (draws.chance(0.7)) yield* this.requireRecovery(top)
      yield* ActorSystem.stop(top)

      judge.conclude()
      const { counters: { ended, spawned }, stalled } = system
      if (ended !== spawned || stalled.size > 0) judge.violation("no leak", `${ended} of ${spawned} actors have ended`)
    })
  }

  private requireRecovery(top: ActorRef.ActorRef<never>) {
    const { judge } = this
    const isAnswering = (node: Node) =>
      Effect.isSuccess(ActorRef.ask(this.refs.get(node)!, new Query({ job: ++this.jobs, hops: 0 })))
    return Effect.gen({ self: this }, function*() {
      this.crashRate = 0
      let silent: Node | undefined
      for (let waited = 0; waited < patienceMillis / 2; waited += 100) {
        yield* Effect.sleep(100)
        if ((top as Cell).terminated !== undefined) return
        silent = judge.findMissing()
        for (const node of this.refs.keys()) silent ??= (yield* isAnswering(node)) ? undefined : node
        if (silent === undefined) return
      }
      judge.violation("a tree recovers or ends", `${silent?.path} does not answer`)
    })
  }

  // ---- the tree

  private spawn(node: Supervisor): Effect.Effect<ActorRef.ActorRef<never>, unknown, ActorSystem.ActorSystem> {
    const name = node.id
    if (node.kind === "pool") {
      const pool = Router.pool(this.behavior, { ...this.poolOptions(node), name })
      return Effect.tap(pool, (ref) => Effect.sync(() => this.note(node, ref)))
    }
    const started = Effect.map(ActorSystem.spawnGroup(this.groupOf(node), { name }), (refs) => {
      this.note(node, refs)
      return refs.ref
    })
    return started as ReturnType<Trial["spawn"]> // the actors need no other service
  }

  /** Keeps the refs of a node and of the groups below it. */
  private note(node: Node, refs: unknown): void {
    if (refs === undefined) return
    if (node.kind !== "group") return void this.refs.set(node, refs as Ref)
    for (const child of node.children) {
      this.note(child, (refs as ActorSystem.GroupRef<never>).children[child.id as never])
    }
  }

  private limitsOf({ backoffMillis, intensity }: Supervisor) {
    const backoff = backoffMillis === 0 ? undefined : Schedule.spaced(backoffMillis)
    return { intensity, backoff, period: "1 hour", shutdown: 2 * patienceMillis } as const
  }

  private poolOptions(node: Supervisor) {
    return {
      ...this.limitsOf(node),
      size: node.children.length,
      strategy: "round-robin",
      mailbox: this.mailbox
    } as const
  }

  private groupOf(node: Supervisor): Group {
    let declared: Group = Supervision.group({ ...this.limitsOf(node), strategy: node.strategy, children: [] })
    for (const child of node.children) {
      declared = declared.add((children) => {
        this.note(node, { children })
        return this.specOf(child)
      })
    }
    return declared
  }

  private specOf(node: Node): Supervision.AnySpec {
    const { id } = node
    if (node.kind === "actor") {
      return { id, behavior: this.behavior, mailbox: this.mailbox, shutdown: 2 * patienceMillis }
    }
    if (node.kind === "pool") return { id, behavior: Router.poolOf(this.behavior, this.poolOptions(node)) }
    return { id, behavior: this.groupOf(node) }
  }

  // ---- the actors

  private readonly behavior: Actor.Behavior<Task | Query, never, ActorSystem.ActorSystem> = Actor.make("worker", {
    messages: [Task, Query],
    private: [Piped],
    initial: (self) => this.begin(this.judge.nodeAt(self.ref.address.path) as Worker)
  }).on((self) => {
    const work = (node: Worker, { hops, job }: Task | Query) =>
      Effect.gen({ self: this }, function*() {
        this.judge.onHandler(node, job)
        if (hops === 0) return
        yield* this.pause()
        if (this.draws.chance(0.1)) yield* self.pipe(this.send(node.rank, hops - 1), () => new Piped())
        for (let left = this.draws.between(0, 2); left > 0; left--) yield* this.send(node.rank, hops - 1)
        yield* this.mayCrash(node, "handler", 1)
      }).pipe(
        Effect.onInterrupt(() =>
          Effect.sync(() => this.judge.violation("prompt restarts and stops", `${node.path} is interrupted`))
        )
      )
    return {
      Task: (node, task) => Effect.as(work(node, task), node),
      Query: (node, query) => Effect.as(work(node, query), Actor.reply(undefined, node)),
      Piped: (node) => node
    }
  })

  private begin(node: Worker) {
    const { draws, judge } = this
    const maySend = Effect.suspend(() => draws.chance(0.2) ? this.send(node.rank, 1) : Effect.void)
    return Effect.gen({ self: this }, function*() {
      yield* Effect.acquireRelease(
        Effect.sync(() => judge.onBegin(node)),
        () => Effect.map(Effect.andThen(this.pause(), maySend), () => judge.onEnd(node))
      )
      yield* this.pause()
      // an actor that waits for its spawn could close a cycle of plain waits, which is the concern of law 39
      if (ancestors(node).every(({ kind }) => kind !== "actor")) yield* maySend
      yield* this.mayCrash(node, "initial", 0.2)
      for (const own of node.children) {
        if (yield* Effect.isFailure(this.spawn(own as Supervisor))) yield* this.crash(node, "initial")
      }
      return node
    })
  }

  /** Asks or tells an actor or a pool of a lower rank. */
  private send(rank: number, hops: number): Effect.Effect<void> {
    return Effect.suspend(() => {
      const { draws, judge, refs } = this
      const rankOf = (node: Node) => subtree(node).find((below) => below.kind === "actor")!.rank
      const targets = [...refs.keys()].filter((node) => rankOf(node) < rank)
      if (targets.length === 0) return Effect.void
      const target = draws.pick(targets)
      const job = ++this.jobs
      judge.tell(`job ${job} goes from rank ${rank} to ${target.path}`)
      if (draws.chance(0.4)) {
        return Effect.map(ActorRef.tell(refs.get(target)!, new Task({ job, hops })), () => judge.onTold(job))
      }
      const asked = ActorRef.ask(refs.get(target)!, new Query({ job, hops }), { timeout: patienceMillis })
      return Effect.catch(asked, (error) => Effect.sync(() => judge.onFailedAsk(job, error)))
    })
  }

  private pause(): Effect.Effect<void> {
    return Effect.suspend(() => this.draws.chance(0.5) ? Effect.sleep(this.draws.size(1, 8)) : Effect.void)
  }

  private mayCrash(node: Worker, where: "initial" | "handler", weight: number): Effect.Effect<void> {
    return this.crashRate > 0 && this.draws.chance(weight * this.crashRate) ? this.crash(node, where) : Effect.void
  }

  private crash(node: Worker, where: "initial" | "handler"): Effect.Effect<never> {
    this.judge.onCrash(node, where)
    return Effect.die(new Error(injected))
  }
}
