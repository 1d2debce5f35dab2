/**
 * An actor on a thread crashes while it has work, from outside and from itself.
 *
 * Laws: each task is handled once, those from outside in their order. No handler gets the state of a crashed instance,
 * unless the supervision resumes it. Only the asker of a task that crashes gets an error. If the thread
 * dies, the told tasks that it has not handled are dead letters.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Actor from "../../../../src/actor/Actor.js"
import * as ActorRef from "../../../../src/actor/ActorRef.js"
import * as ActorSystem from "../../../../src/actor/ActorSystem.js"
import * as ActorThread from "../../../../src/actor/ActorThread.js"
import * as Supervision from "../../../../src/actor/Supervision.js"
import { Threads } from "../../../../src/lab/testing/internal/nodes/threads.js"
import type { Draws } from "../../Draws.js"
import { injected } from "../../Watchdog.js"
import type { Run } from "../../Workload.js"
import { group } from "../groups/group.js"

const payload = { number: Schema.Int, crashes: Schema.Boolean, isOwn: Schema.Boolean }
class Task extends Actor.Message("Task", payload) {}
class Query extends Actor.Request("Query", { payload, success: Schema.Int }) {}

const ownCrash = "threads: an actor crashes in a message from itself"

export const crashes = group("crashes on threads", [ownCrash], (run) => ({
  layer: (node) => ActorSystem.layerLocal({ node }),
  operation: (draws, node) => Effect.suspend(() => new Shift(run, draws).perform(node))
}))

class Shift {
  private readonly open = new Set<number>()
  private readonly resumes: boolean
  private tasks = 0
  private latest = 0
  /** The number of tasks that the state must have counted. */
  private counted = 0

  constructor(private readonly run: Run, private readonly draws: Draws) {
    this.resumes = draws.chance(0.3)
  }

  private next(isOwn: boolean) {
    this.open.add(++this.tasks)
    return { number: this.tasks, crashes: this.draws.chance(0.2), isOwn }
  }

  private handle(ref: ActorRef.ActorRef<Task>, state: number, { crashes, isOwn, number }: Query | Task) {
    const { draws, run: { count, tell, violation } } = this
    tell(`a thread handles ${JSON.stringify({ path: ref.address.path, number, crashes, isOwn, state })}`)
    if (!this.open.delete(number)) violation("at most once", `task ${number} is handled again`)
    if (!isOwn && number < this.latest) violation("order per pair", `task ${number} after ${this.latest}`)
    if (state !== this.counted) violation("a crash ends its state", `task ${number} gets ${state}, not ${this.counted}`)
    if (!isOwn) this.latest = number
    for (let left = isOwn ? 0 : draws.between(0, 2); left > 0; left--) {
      ActorRef.unsafeTell(ref, new Task(this.next(true)))
    }
    return Effect.map(draws.chance(0.5) ? Effect.sleep(draws.size(1, 8)) : Effect.void, () => {
      if (!crashes) return ++this.counted
      if (isOwn) count(ownCrash)
      if (!this.resumes) this.counted = 0
      throw new Error(injected)
    })
  }

  /** Ends the thread and the actor. Returns the number of dead letters. */
  private kill(ref: ActorRef.ActorRef<never>, threads: Threads) {
    return Effect.scoped(Effect.gen({ self: this }, function*() {
      let letters = 0
      const { deadLetters } = yield* ActorSystem.ActorSystem
      const count = Stream.runForEach(
        deadLetters,
        ({ to }) => Effect.sync(() => to.path === ref.address.path && letters++)
      )
      yield* Effect.andThen(Effect.forkScoped(count), Effect.sleep(1))
      threads.running.forEach((kill) => kill(new Error(injected)))
      // the stop lets a new thread handle the waiting messages
      this.counted = 0
      yield* Effect.andThen(ActorSystem.stop(ref), Effect.sleep(50))
      return letters
    }))
  }

  perform(home: string) {
    const { draws, run } = this
    const behavior = Actor.make("shift", { messages: [Task, Query], initial: () => 0 }).on((self) => ({
      Task: (state, task) => this.handle(self.ref, state, task),
      Query: (state, task) => Effect.map(this.handle(self.ref, state, task), (next) => Actor.reply(task.number, next))
    }))
    const threads = new Threads(behavior)
    const supervision = this.resumes ? Supervision.resume : Supervision.restart({ intensity: 1_000 })
    // a simulated thread does not pause with its node, whose deadlines then end it
    let wasPaused = false
    run.onEvent(({ kind, node }) => {
      if (node === home && (kind === "kill" || kind === "stop")) threads.running.forEach((kill) => kill())
      wasPaused ||= node === home && kind === "pause"
    })
    const spawn = threads.provide(ActorSystem.spawn(ActorThread.make("file:///shift", behavior), { supervision }))
    return Effect.acquireUseRelease(spawn, (ref) =>
      Effect.gen({ self: this }, function*() {
        for (let left = draws.between(2, 6); left > 0; left--) {
          const task = this.next(false)
          if (draws.chance(0.7)) yield* ActorRef.tell(ref, new Task(task))
          else {
            const answer = yield* Effect.orElseSucceed(
              ActorRef.ask(ref, new Query(task), { timeout: "1 hour" }),
              () => 0
            )
            if (answer !== (task.crashes ? 0 : task.number) && !wasPaused) {
              run.violation("an ask gets its own answer", `${answer} for ${JSON.stringify(task)}`)
            }
          }
          if (draws.chance(0.5)) yield* Effect.sleep(draws.size(1, 8))
        }
        if (draws.chance(0.25)) {
          const letters = yield* this.kill(ref, threads)
          if (letters < this.open.size && !wasPaused) {
            run.violation("no silent loss", `${[...this.open]} have ${letters} dead letters`)
          }
          return
        }
        for (let i = 0; i < 100 && this.open.size > 0; i++) {
          yield* Effect.sleep(50)
        }
        if (this.open.size > 0 && !wasPaused) run.violation("a restart keeps the mailbox", `${[...this.open]} are lost`)
      }), (ref) => ActorSystem.stop(ref)).pipe(
        Effect.tap(() => Effect.sleep(run.isHealed() ? 0 : 4 * run.configuration.tempo))
      )
  }
}
