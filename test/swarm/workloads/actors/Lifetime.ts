/**
 * One local actor from its start to its end, with drawn options. Its handlers do drawn things.
 *
 * - A handler gets the state that the last one of its instance has returned.
 * - A timer or a watch sends one message at most, and none after it was cancelled or its instance has ended.
 * - Children end before the Scope of their parent, and that closes before a restart or the termination.
 * - A crowd of children stops concurrently, and a few stop one by one. `stopping` runs once, unless the start fails.
 * - Restarts stay within the intensity and the backoff.
 * - A mailbox is full only of messages that somebody still wants. Each ask ends with its actor.
 */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Actor from "../../../../src/actor/Actor.js"
import * as ActorRef from "../../../../src/actor/ActorRef.js"
import * as ActorSystem from "../../../../src/actor/ActorSystem.js"
import * as Mailbox from "../../../../src/actor/Mailbox.js"
import type { Self } from "../../../../src/actor/Self.js"
import * as Supervision from "../../../../src/actor/Supervision.js"
import type { Draws } from "../../Draws.js"
import { injected } from "../../Watchdog.js"
import type { Run } from "../../Workload.js"
import { together } from "../callers.js"

class Task extends Actor.Request("Task", { payload: { number: Schema.Int }, success: Schema.Int }) {}

/** The message of a timer or a watch. */
class Signal extends Actor.Message("Signal", { key: Schema.String, number: Schema.Int }) {}

const actions = ["wait", "crash", "crash", "stash", "unstash", "owe", "timer", "watch", "spawn", "end"] as const

/** The least number of children that stop concurrently. */
const crowd = 17

export class Lifetime {
  private readonly actions: ReadonlyArray<(typeof actions)[number] | "answer">
  private readonly limits: Readonly<Record<"capacity" | "delays" | "intensity" | "period", number>>
  /** The tasks that may take room in the mailbox. */
  private readonly wanted = new Set<number>()
  /** The number of the signal that may arrive, by key. */
  private readonly signals = new Map<string, number>()
  private readonly children = new Set<ActorRef.ActorRef<never>>()
  private tasks = 0
  private numbers = 0
  private state = 0
  private instances = 0
  /** The restarts since an instance has lasted for a period. */
  private streak = 0
  private stoppings = 0
  private isOpen = false

  /** `now` is the time since the start, on the clock of the node. In a pause, any deadline of a stop may pass. */
  constructor(
    private readonly run: Run,
    private readonly draws: Draws,
    private readonly now: () => number,
    private readonly wasPaused: () => boolean
  ) {
    this.actions = ["answer", ...actions.filter(() => draws.chance(0.4))]
    this.limits = {
      capacity: draws.size(1, 8),
      delays: draws.between(1, 3),
      intensity: draws.size(1, 8),
      period: draws.size(5, 200)
    }
  }

  perform(): Effect.Effect<void, never, ActorSystem.ActorSystem> {
    const { draws, limits: { capacity, delays, intensity, period } } = this
    const directives = draws.pick([["restart"], ["restart", "resume"], ["restart", "resume", "stop"]])
    const spawn = ActorSystem.spawn(this.behavior(), {
      mailbox: Mailbox.bounded(capacity, draws.pick(["suspend", "drop-newest", "drop-oldest"])),
      drain: draws.pick(["dead-letter", "process", undefined]),
      shutdown: draws.size(5, 100),
      supervision: Supervision.restart({
        decide: () => (this.mayCrash(0.03), draws.pick(directives)),
        intensity,
        period,
        backoff: Array.from({ length: delays }, () => Schedule.duration(draws.size(2, 50)))
          .reduce((all, next) => Schedule.concat(all, next))
      })
    })
    const use = (ref: ActorRef.ActorRef<Task>) => {
      const caller = Effect.repeat(Effect.suspend(() => this.send(ref)), { times: draws.between(3, 9) })
      const stop = ActorSystem.stop(ref, { within: draws.pick([undefined, 0, 10]) })
      return together([...Effect.replicate(caller, draws.between(1, 3)), Effect.delay(stop, draws.between(1, 250))])
    }
    return Effect.matchEffect(spawn, { onSuccess: (ref) => Effect.as(use(ref), 1), onFailure: () => Effect.succeed(0) })
      .pipe(Effect.map((expected) => {
        this.judgeEnd(!this.isOpen, "the Scope outlives its actor")
        this.judgeEnd(this.stoppings === expected, `stopping has run ${this.stoppings} times`)
      }))
  }

  private judgeEnd(holds: boolean, detail: string): void {
    if (!holds && !this.wasPaused()) this.run.violation("an actor ends in order", detail)
  }

  private mayCrash(probability: number): void {
    if (this.draws.chance(probability)) throw new Error(injected)
  }

  private send(ref: ActorRef.ActorRef<Task>): Effect.Effect<unknown> {
    const { draws, run, wanted } = this
    const [number, before] = [++this.tasks, wanted.size]
    const task = new Task({ number })
    const onFull = () => {
      const most = before + this.tasks - number
      if (most >= this.limits.capacity) return
      run.violation("abandoned work frees its room", `${most} messages fill a mailbox for ${this.limits.capacity}`)
    }
    wanted.add(number)
    if (draws.chance(0.2)) return Effect.sync(() => ActorRef.unsafeTell(ref, task) === "dropped" && onFull())
    const ask = (timeout: number) =>
      Effect.match(ActorRef.ask(ref, task, { timeout }), {
        onSuccess: (answer) =>
          answer === number || run.violation("an ask gets its own answer", `${answer} for ${number}`),
        onFailure: ({ _tag }) => _tag === "MailboxFull" && onFull()
      })
    const millis = draws.size(2, 40)
    const asking = draws.chance(0.6) ? ask(millis) : draws.pick([ask(Infinity), Effect.timeout(ask(Infinity), millis)])
    return Effect.map(Effect.andThen(Effect.ignore(asking), Effect.sleep(1)), () => wanted.delete(number))
  }

  private behavior() {
    return Actor.make("tenant", {
      messages: [Task],
      private: [Signal],
      initial: () =>
        Effect.acquireRelease(Effect.sync(() => this.onStart()), (onEnd) => Effect.sync(onEnd)).pipe(
          Effect.andThen(this.draws.chance(0.3) ? Effect.sleep(3) : Effect.void),
          Effect.map(() => (this.mayCrash(0.1), this.state = ++this.numbers))
        ),
      stopping: () => Effect.sync(() => (this.stoppings++, this.mayCrash(0.1))),
      ...this.draws.chance(0.3) && { afterBatch: (state: number) => (this.mayCrash(0.1), state) }
    }).on((self) => ({
      Task: (state, task) => this.handle(self, state, task),
      Signal: (state, { key, number }) => {
        if (this.signals.get(key) !== number) this.run.violation("no stale signal", `a message of ${key} has arrived`)
        this.signals.delete(key)
        this.mayCrash(0.1)
        return state
      }
    }))
  }

  /** Returns the finalizer of the instance. */
  private onStart(): () => void {
    const { delays, intensity, period } = this.limits
    const began = this.now()
    this.judgeEnd(!this.isOpen, "an instance starts before the Scope of the last one has closed")
    if ((this.streak > delays && !this.wasPaused()) || (this.instances > intensity && began < period)) {
      this.run.violation("restarts have a limit", `restart ${this.instances} with ${JSON.stringify(this.limits)}`)
    }
    this.instances++
    this.isOpen = true
    this.signals.clear()
    return () => {
      this.isOpen = false
      this.streak = this.now() - began >= period ? 1 : this.streak + 1
      this.judgeEnd(this.children.size === 0, `${this.children.size} children outlive the Scope of their parent`)
    }
  }

  private handle(self: Self<Signal | Task>, state: number, task: Task) {
    const { draws, run } = this
    const action = draws.pick(this.actions)
    run.tell(`${self.ref.address.node}${self.ref.address.path} handles task ${task.number}: ${action}`)
    if (state !== this.state) run.violation("a handler gets the last state", `${state} in place of ${this.state}`)
    const answer = () => (this.wanted.delete(task.number), Actor.reply(task.number, this.state = ++this.numbers))
    switch (action) {
      case "wait": {
        const sleep = Effect.sleep(draws.size(1, 100))
        return Effect.map(draws.pick([sleep, Actor.interruptible(sleep)]), answer)
      }
      case "crash":
        this.mayCrash(0.5)
        return Effect.die(new Error(injected))
      case "stash":
        return Effect.match(self.stash(task), { onSuccess: () => Actor.later(state), onFailure: answer })
      case "owe":
        return Actor.later(state)
      case "spawn":
        return Effect.map(this.spawn(self), answer)
      case "end":
        if (draws.chance(0.2)) return Effect.interrupt
        if (draws.chance(0.3)) self.stop()
        break
      case "unstash":
        self.unstashAll()
        break
      case "timer":
        if (draws.chance(0.7)) self.timers.once("a timer", draws.size(1, 20), this.expect("a timer"))
        else if (this.signals.delete("a timer")) self.timers.cancel("a timer")
        break
      case "watch":
        return Effect.map(this.watch(self), answer)
    }
    return answer()
  }

  private expect(key: string): Signal {
    this.signals.set(key, ++this.numbers)
    return new Signal({ key, number: this.numbers })
  }

  /** Watches a child that ends at once, and perhaps cancels the watch before or after that end. */
  private watch(self: Self<Signal>): Effect.Effect<void> {
    const brief = Actor.make("brief", { messages: [], initial: (own) => (own.stop(), null) }).on({})
    return Effect.ignore(Effect.gen({ self: this }, function*() {
      const child = yield* self.spawn(brief)
      const signal = this.expect(child.address.path)
      self.watch(child, () => signal)
      if (this.draws.chance(0.5)) yield* Effect.sleep(1)
      if (this.draws.chance(0.5) && this.signals.delete(signal.key)) self.unwatch(child)
    }))
  }

  /** Starts children that need time to stop, once for each instance. */
  private spawn(self: Self<never>): Effect.Effect<void> {
    const { children, draws } = this
    if (children.size > 0) return Effect.void
    let [stopping, stopped] = [0, 0]
    const child = Actor.make("child", {
      messages: [],
      initial: ({ ref }) => (children.add(ref), { ref }),
      stopping: ({ ref }) => {
        stopping++
        return Effect.map(Effect.sleep(10), () => {
          const holds = stopped++ > 0 || (stopping > 1) === (children.size >= crowd)
          this.judgeEnd(holds, `${stopping} of ${children.size} children stop at the same time`)
          children.delete(ref)
        })
      }
    }).on({})
    return Effect.ignore(Effect.repeat(self.spawn(child), { times: draws.pick([0, 1, 2, crowd - 1]) }))
  }
}
