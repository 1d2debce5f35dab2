/** `resumeHere`, compared with its twin: `Effect.callback`. */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Fiber, Scheduler } from "effect"
import { type Caller, resumeHere } from "synod/server/client/internal/callers"

type Step = "answer" | "interrupt" | "pause"
type Answer = (exit: Exit.Exit<number>) => void
type Wait = (register: (answer: Answer) => void) => Effect.Effect<number>

const twin: Wait = (register) => Effect.callback((resume) => void register(resume))

const parked: Wait = (register) =>
  Effect.callback((resume) => {
    const caller = { fiber: Fiber.getCurrent()!, resume } as Caller
    register((exit) => resumeHere(caller, exit))
  })

/** What a fiber sees that waits for an answer, and then for one more in a finalizer. */
const story = async (steps: ReadonlyArray<Step>, isInterruptible: boolean, wait: Wait) => {
  const seen: Array<string> = []
  const waiting: Array<Answer> = []
  const ask = (name: string) => Effect.map(wait((answer) => waiting.push(answer)), (n) => seen.push(`${name} ${n}`))
  const body = isInterruptible ? ask("body") : Effect.uninterruptible(ask("body"))
  const fiber = Effect.runFork(Effect.ensuring(body, ask("finalizer")))
  let answers = 0
  for (const step of [...steps, "pause", "answer", "pause", "answer", "pause"]) {
    if (step === "interrupt") fiber.interruptUnsafe()
    else if (step === "pause") await new Promise(setImmediate)
    else waiting.shift()?.(Exit.succeed(++answers))
  }
  return { seen, isInterrupted: Exit.hasInterrupts(fiber.pollUnsafe()!) }
}

const answered = (scheduler: Scheduler.Scheduler) => {
  const waiting: Array<Answer> = []
  const fiber = Effect.runFork(parked((answer) => waiting.push(answer)), { scheduler })
  waiting[0]!(Exit.succeed(1))
  return fiber
}

describe("a caller of a batch", () => {
  it.each<ReadonlyArray<Step>>([
    ["answer"],
    ["answer", "pause", "interrupt"],
    ["interrupt", "answer"],
    ["interrupt", "pause", "answer"],
    ["answer", "pause", "answer", "pause", "interrupt"]
  ])("sees what its twin sees: story %#", async (...steps) => {
    for (const isInterruptible of [true, false]) {
      assert.deepEqual(await story(steps, isInterruptible, parked), await story(steps, isInterruptible, twin))
    }
  })

  it("runs at once, unless it has a scheduler of its own", () => {
    assert.deepEqual(answered(Context.get(Context.empty(), Scheduler.Scheduler)).pollUnsafe(), Exit.succeed(1))
    const tasks: Array<() => void> = []
    const step = () => tasks.splice(0).forEach((task) => task())
    const fiber = answered({
      executionMode: "async",
      shouldYield: () => false,
      makeDispatcher: () => ({ scheduleTask: (task) => tasks.push(task), flush: step })
    })
    assert.isUndefined(fiber.pollUnsafe())
    step()
    assert.deepEqual(fiber.pollUnsafe(), Exit.succeed(1))
  })
})
