import { describe, expect, it } from "@effect/vitest"
import type { Turns } from "synod/actor/Dispatcher"
import { DispatchLoop, type Runnable } from "synod/actor/internal/DispatchLoop"

/** A manual event loop: the test decides when microtasks and macrotasks run, and what time it is. */
class FakeTurns implements Turns {
  readonly microtasks: Array<() => void> = []
  readonly macrotasks: Array<() => void> = []
  time = 0
  constructor(readonly batch: number, readonly slice: number, readonly maxMillis = Number.POSITIVE_INFINITY) {}
  readonly soon = (turn: () => void) => void this.microtasks.push(turn)
  readonly later = (turn: () => void) => void this.macrotasks.push(turn)
  readonly now = () => this.time

  /** Runs all microtasks, including those that they queue. Returns their number. */
  drainMicrotasks(limit = 10_000): number {
    let ran = 0
    for (let task = this.microtasks.shift(); task !== undefined; task = this.microtasks.shift()) {
      task()
      if (++ran > limit) throw new Error("the microtasks do not end")
    }
    return ran
  }

  /** Runs one macrotask and the microtasks after it. */
  turn(): boolean {
    const task = this.macrotasks.shift()
    task?.()
    this.drainMicrotasks()
    return task !== undefined
  }
}

/** A cell that only counts its messages. `onMessage` may send more. */
class FakeCell implements Runnable {
  mail = 0
  queued = false
  handled = 0
  mostInOneRun = 0
  constructor(
    readonly loop: DispatchLoop,
    readonly order: Array<string>,
    readonly name: string,
    readonly onMessage: (cell: FakeCell) => void = () => {}
  ) {}

  tell(n = 1): void {
    this.mail += n
    if (this.queued) return
    this.queued = true
    this.loop.schedule(this)
  }
  readonly waiting = () => this.mail
  readonly run = (limit: number) => {
    let done = 0
    while (done < limit && this.mail > 0) {
      this.mail--
      done++
      this.handled++
      this.onMessage(this)
    }
    this.mostInOneRun = Math.max(this.mostInOneRun, done)
    this.order.push(`${this.name}${done}`)
    return done
  }
  readonly endBatch = () => {
    this.order.push(`${this.name}|`)
    this.queued = this.mail > 0
    return this.queued
  }
}

describe("DispatchLoop", () => {
  it("law 58: no cell runs more than one batch while another is ready", () => {
    const turns = new FakeTurns(4, 1_000)
    const loop = new DispatchLoop(turns)
    const order: Array<string> = []
    const [a, b] = [new FakeCell(loop, order, "a"), new FakeCell(loop, order, "b")]
    a.tell(10)
    b.tell(5)
    turns.drainMicrotasks()
    expect(order).toEqual(["a4", "a|", "b4", "b|", "a4", "a|", "b1", "b|", "a2", "a|"])
  })

  it("a batch contains the messages that were present at its start; a handler's messages to itself wait for the next batch", () => {
    const turns = new FakeTurns(100, 1_000)
    const loop = new DispatchLoop(turns)
    const order: Array<string> = []
    const a = new FakeCell(loop, order, "a", (cell) => {
      if (cell.handled <= 3) cell.mail++
    })
    a.tell(2)
    turns.drainMicrotasks()
    expect(order).toEqual(["a2", "a|", "a2", "a|", "a1", "a|"])
  })

  it("law 58: only a macrotask refills the budget, however many microtasks run", () => {
    const turns = new FakeTurns(512, 1_000)
    const loop = new DispatchLoop(turns)
    // like a handler that returns an Effect: the queue becomes empty, and a microtask later there is a message again
    const loopAlways = new FakeCell(loop, [], "a", (cell) => turns.soon(() => cell.tell()))
    loopAlways.tell()
    turns.drainMicrotasks()
    const first = loopAlways.handled
    expect(first).toBeGreaterThan(100)
    expect(first).toBeLessThanOrEqual(1_000)
    expect(turns.macrotasks.length).toBe(1)
    for (let turn = 2; turn <= 20; turn++) {
      expect(turns.turn()).toBe(true)
      expect(loopAlways.handled).toBeLessThanOrEqual(1_000 * turn)
    }
    expect(loopAlways.handled).toBeGreaterThan(19 * 100)
  })

  it("an idle loop schedules nothing: no further macrotask follows after the last message", () => {
    const turns = new FakeTurns(512, 100)
    const loop = new DispatchLoop(turns)
    new FakeCell(loop, [], "a").tell(3)
    turns.drainMicrotasks()
    let turnsTaken = 0
    while (turns.turn()) expect(++turnsTaken).toBeLessThan(3)
    expect([turns.microtasks.length, turns.macrotasks.length]).toEqual([0, 0])
  })

  it.each([0.01, 0.1, 1, 3])(
    "a slice ends when its time is over, by no more than a message or an eighth, where each takes %s ms",
    (millis) => {
      const turns = new FakeTurns(512, 10_000, 10)
      const loop = new DispatchLoop(turns)
      const slow = new FakeCell(loop, [], "slow", () => {
        turns.time += millis
      })
      slow.tell(100_000)
      turns.drainMicrotasks()
      for (let turn = 0; turn < 5; turn++) {
        const before = turns.time
        turns.turn()
        expect(turns.time - before).toBeGreaterThan(10)
        expect(turns.time - before).toBeLessThanOrEqual(11.25 + millis)
      }
    }
  )

  it("the time limit applies to a turn of the event loop: many short drains end like one long drain", () => {
    const turns = new FakeTurns(512, 1_000, 10)
    const loop = new DispatchLoop(turns)
    const slow = new FakeCell(loop, [], "slow", (cell) => {
      turns.time += 1
      turns.soon(() => cell.tell())
    })
    slow.tell()
    turns.drainMicrotasks()
    expect(slow.handled).toBeLessThanOrEqual(64)
  })

  it("a cell whose messages were removed costs one turn", () => {
    const turns = new FakeTurns(4, 1_000)
    const loop = new DispatchLoop(turns)
    const order: Array<string> = []
    const [a, b] = [new FakeCell(loop, order, "a"), new FakeCell(loop, order, "b")]
    a.tell(2)
    b.tell(1)
    a.mail = 0
    turns.drainMicrotasks()
    expect(order).toEqual(["a0", "a|", "b1", "b|"])
  })

  it("waiting effects count towards the time of a turn: after 64 their fibers continue, and if those are slow, the rest waits for the next turn", () => {
    const turns = new FakeTurns(512, 4_096, 5)
    const loop = new DispatchLoop(turns)
    let handled = 0
    for (let i = 0; i < 200; i++) {
      const cell = new FakeCell(loop, [], `${i}`, () => {
        handled++
        loop.waits++
        turns.soon(() => void (turns.time += 0.1)) // its fiber continues
      })
      cell.tell()
    }
    turns.drainMicrotasks()
    expect(handled).toBe(64)
    turns.turn()
    expect(handled).toBe(128)
  })
})
