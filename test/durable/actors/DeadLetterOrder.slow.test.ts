/** The order of one actor's messages to another is kept across dead letters, or its loss is refused. */
import { Effect, Fiber, Layer, Schema, Stream } from "effect"
import { DurableActor, DurableActors, Supervision, Task } from "synod"
import { operatorOf } from "synod/durable/actors/internal/operations/operator"
import { describe, expect, it } from "vitest"
import { call, deadLetters, message, notes, outcomeOf, post, puppet, range, request, story, work } from "./stage.js"

const crashes = { crashes: true }
const strict = {}
const relaxed = { order: "relaxed" }
const atOnce = { ...relaxed, supervision: Supervision.resume }

/** Each order sends to the wallet "ann". A text in `down` crashes there, and one in `hung` hangs. */
const makeShop = (options = relaxed, down = new Set(["hold"])) => {
  const [hung, runs] = [new Set(), []]
  const Wallet = puppet("Wallet", {
    do: (_, text) => (runs.push(text), hung.has(text) ? Effect.never : down.has(text) ? Effect.die("down") : text),
    refuse: () => (runs.push("refuse"), Effect.fail("no")),
    check: (_, text) => down.has(text) ? Effect.fail("no") : text,
    delete: (self) => self.delete()
  }, options)
  const Order = puppet("Order", {
    send: (self, texts) => texts.split(" ").forEach((text) => self.send(Wallet, "ann", message(`do ${text}`))),
    checked: (self, texts) => texts.split(" ").forEach((text) => self.send(Wallet, "ann", request(`check ${text}`))),
    idle: (self) => self.send(Wallet, "ann", message("pass")),
    refused: (self, count) => range(Number(count)).forEach(() => self.send(Wallet, "ann", request("refuse"))),
    tell: (_, text) =>
      Effect.map(outcomeOf(post(Wallet, "ann", `do ${text}`, { once: "do" })), (outcome) => outcome ?? "told")
  })
  const at = (node) => ({
    order: (words, id = "o1") => Effect.tap(node.run(call(Order, id, words)), Effect.sleep(2_000)),
    wallet: node.run(notes(Wallet, "ann")),
    letters: node.run(deadLetters),
    resend: ({ key }, options?) => node.run(DurableActors.resend(key, options)),
    refusal: ({ key }) => Effect.map(Effect.flip(node.run(DurableActors.resend(key))), ({ detail }) => detail),
    operate: (how) => node.run(Effect.flatMap(DurableActor.ref(Wallet, "ann"), how)),
    operator: node.run(Effect.map(DurableActors.DurableActors, (one) => operatorOf(one, "test"))),
    node
  })
  const open = (stage, name, settings = {}) => Effect.map(stage.host(name, [Wallet, Order], settings), at)
  return { Order, Wallet, down, hung, runs, open }
}

const later = (effect, millis = 3_000) => Effect.delay(effect, millis)
const notesLeft = ({ keys }) =>
  Effect.map(keys("counters"), (all) => all.filter((key) => key.startsWith("~order/")).length)

describe("a dead letter that later messages of its sender have overtaken", () => {
  story("names them, and is retried only by force, also after a move, a deletion and a restore", function*(stage) {
    const { Wallet, down, open } = makeShop()
    const a = yield* open(stage, "a")
    yield* Effect.all([a.order("send hold release"), a.node.stop])
    const b = yield* open(stage, "b")
    yield* Effect.all([b.node.run(post(Wallet, "ann", "delete")), b.order("idle"), b.node.stop, stage.restore])
    const c = yield* open(stage, "c")
    const [letter] = yield* c.letters
    const listed = { sender: { type: "Order", id: "o1" }, passedBy: ["Tell", "Tell"], needsForce: true }
    const operator = yield* c.operator
    expect([letter, ...(yield* operator.deadLetters({})).items]).toMatchObject([listed, listed])
    expect(yield* c.refusal(letter)).toMatch(
      /later messages of Order "o1" have overtaken Tell for Wallet "ann": Tell, Tell\./
    )
    expect(yield* outcomeOf(operator.retry(letter))).toBe("Unsupported")
    // it fails again, and has not lost its record
    expect(yield* operator.retry({ key: letter.key, force: true })).toBe(true)
    const [again] = yield* later(c.letters)
    expect([again, again.key === letter.key]).toMatchObject([{ ...listed, time: letter.time }, false])
    down.clear()
    expect([yield* c.resend(again, { force: true }), yield* c.resend(again, { force: true })]).toEqual([true, false])
    expect([yield* later(c.wallet), yield* notesLeft(stage)]).toEqual([["hold"], 0])
  }, crashes)

  story("is also one that a handler has told, and one that a call has passed", function*(stage) {
    const a = yield* makeShop().open(stage, "a")
    yield* Effect.all([a.order("tell hold"), a.order("send hold", "o2")])
    expect(yield* a.letters).toMatchObject([{ needsForce: false }, { needsForce: false }])
    yield* Effect.all([a.order("send release"), a.order("tell release", "o2")])
    expect(yield* a.letters).toMatchObject(["o1", "o2"].map((id) => ({ sender: { id }, needsForce: true })))
  }, crashes)

  story("is not one that nothing has passed, at a caller whose view of the hosts is older than it", function*(stage) {
    const { Order, Wallet, open } = makeShop()
    const slowly = { lostAfter: "10 minutes" }
    const watcher = yield* stage.cluster.start("x", Layer.empty)
    const caller = yield* Effect.forkChild(stage.caller(watcher, [Wallet, Order], slowly))
    const a = yield* Effect.delay(open(stage, "a", slowly), 100)
    yield* a.order("send hold")
    expect(yield* watcher.run(deadLetters)).toMatchObject([{ needsForce: false }])
    yield* Fiber.interrupt(caller)
  }, crashes)

  story("records ten of them, also if the notes do not fit into the step", function*(stage) {
    const a = yield* makeShop().open(stage, "a", { maxStepBytes: 8_192 })
    for (const _ of range(20)) yield* a.order("refused 4")
    for (const _ of range(11)) yield* a.order("send x")
    yield* a.node.stop
    const letters = yield* (yield* makeShop().open(stage, "b")).letters
    expect(letters.map(({ passedBy }) => passedBy.length)).toEqual(range(80).map(() => 10))
  })

  story("is one whose sender has a step under way", function*(stage) {
    const { hung, open } = makeShop()
    const a = yield* open(stage, "a")
    hung.add("release")
    yield* a.order("send hold release")
    expect(yield* a.refusal((yield* a.letters)[0])).toMatch(/have overtaken/)
  }, crashes)
})

describe("dead letters that nothing has passed", () => {
  story("are retried from the top without force, although other senders and callers have gone on", function*(stage) {
    const texts = range(40).map(String)
    const { Wallet, down, open } = makeShop(atOnce, new Set(texts))
    const a = yield* open(stage, "a")
    yield* Effect.all([a.order(`send ${texts.join(" ")}`), a.order("send other", "o2")])
    yield* a.node.run(post(Wallet, "ann", "note outside"))
    // the first one fails again, and stays the first
    yield* Effect.all([a.resend((yield* a.letters)[0]), Effect.sleep(1_000)])
    down.clear()
    yield* a.node.run(Stream.runForEach(DurableActors.deadLetters, ({ key }) => DurableActors.resend(key)))
    expect([yield* later(a.wallet), yield* notesLeft(stage)]).toEqual([["other", "outside", ...texts], 0])
  }, crashes)

  story("are passed by the retry of a newer one, from the moment that it is on its way", function*(stage) {
    const { down, open } = makeShop(atOnce, new Set(["1", "2"]))
    const a = yield* open(stage, "a")
    yield* a.order("send 1 2")
    down.clear()
    const [first, second] = yield* a.letters
    yield* Effect.all([a.operate(DurableActors.pause), a.resend(second)])
    expect(yield* a.refusal(first)).toMatch(/have overtaken/)
    yield* a.operate(DurableActors.resume)
    expect([yield* later(a.wallet), yield* a.letters]).toMatchObject([["2"], [{ passedBy: ["Tell"] }]])
  }, crashes)

  // with one partition, the dead letter shares the outbox of its sender
  for (const partitions of [1, 4]) {
    story(
      `hold later sends while they are on their way, over a pause and a move, in ${partitions} partitions`,
      function*(stage) {
        const { down, open } = makeShop()
        const a = yield* open(stage, "a")
        yield* Effect.all([a.order("send hold"), a.operate(DurableActors.pause), a.order("send release")])
        down.clear()
        yield* Effect.all([a.resend((yield* a.letters)[0]), a.node.stop])
        const b = yield* open(stage, "b")
        yield* b.operate(DurableActors.resume)
        expect([yield* later(b.wallet), yield* notesLeft(stage)]).toEqual([["hold", "release"], 0])
      },
      { ...crashes, partitions }
    )
  }

  story("take their notes with them when they are discarded, also on their way, or purged", function*(stage) {
    const a = yield* makeShop(atOnce).open(stage, "a")
    yield* Effect.all([a.order("send hold hold hold"), a.operate(DurableActors.pause)])
    const [first, second] = yield* a.letters
    yield* Effect.all([a.resend(first), a.node.run(DurableActors.discard(second.key))])
    expect(yield* notesLeft(stage)).toBe(2)
    const [send] = (yield* a.operate(DurableActors.describe)).incoming.items
    expect([send.id, yield* a.node.run(DurableActors.discard(send.key))]).toEqual(["o1", true])
    expect(yield* later(notesLeft(stage))).toBe(1)
    yield* Effect.all([a.operate(DurableActors.purge), a.order("send next")])
    expect([yield* notesLeft(stage), yield* a.wallet]).toEqual([0, ["next"]])
  }, crashes)

  story("need force beyond 1,000 in a partition, where a strict type makes no further dead letter", function*(stage) {
    const a = yield* makeShop().open(stage, "a")
    yield* Effect.all([a.order("refused 1001"), Effect.sleep(3_000)])
    const letters = yield* a.letters
    expect(letters.map(({ needsForce }) => needsForce)).toEqual(range(1_001).map((i) => i === 1_000))
    expect(yield* a.refusal(letters.at(-1))).toMatch(/may have overtaken/)
    yield* a.node.stop
    const { open, runs } = makeShop(strict)
    const b = yield* open(stage, "b")
    yield* Effect.all([b.order("refused 1", "o2"), b.order("send next", "o2"), Effect.sleep(40_000)])
    // its sender repeats it about once a second, and the backoff keeps the handler from running each time
    expect(runs.length).toBeLessThan(15)
    expect([(yield* stage.keys("dead_letters")).length, yield* b.wallet]).toEqual([1_001, []])
  })
})

describe("with strict order, which is the default", () => {
  const waiting = ({ node }) => node.run(Effect.map(DurableActors.DurableActors, (one) => one.report().waitingSends))

  story("a failed send holds back only its sender, with a backoff, until it succeeds", function*(stage) {
    const { Wallet, down, open, runs } = makeShop(strict)
    const a = yield* open(stage, "a")
    yield* Effect.all([a.order("send hold release"), a.order("send other", "o2"), Effect.sleep(60_000)])
    expect(yield* a.order("tell call")).toBe("Unreachable")
    expect([yield* a.wallet, yield* a.letters]).toEqual([["other"], []])
    expect(runs.length).toBeLessThan(20)
    expect(yield* waiting(a)).toMatchObject([
      { reason: expect.stringMatching(/has strict order.*crashed: down/) },
      { reason: expect.stringMatching(/behind/) }
    ])
    yield* a.node.run(post(Wallet, "ann", "delete"))
    yield* Effect.all([a.operate(DurableActors.pause), a.node.stop, stage.restore])
    const b = yield* open(stage, "b")
    yield* Effect.all([b.operate(DurableActors.resume), Effect.sleep(3_000)])
    down.clear()
    expect([yield* later(b.wallet, 5_000), yield* b.letters]).toEqual([["hold", "release"], []])
  }, crashes)

  story("a tell of one task that has become a dead letter holds back no other task", function*({ host }) {
    const { Wallet } = makeShop(strict)
    const Pay = Task.make("Pay", { payload: { text: Schema.String } })
    const a = yield* host("a", [Wallet, Pay.on(({ text }) => post(Wallet, "ann", `do ${text}`, { once: "do" }))])
    yield* Effect.all([a.run(Task.add(Pay, { text: "hold" })), Effect.sleep(3_000)])
    yield* a.run(Effect.forEach(range(100), () => Task.add(Pay, { text: "other" })))
    expect([(yield* later(a.run(notes(Wallet, "ann")))).length, (yield* a.run(deadLetters)).length]).toEqual([100, 1])
  }, crashes)

  story("many failing senders do not hold the mailbox", function*(stage) {
    const { Wallet, open } = makeShop(strict)
    const a = yield* open(stage, "a")
    yield* Effect.forEach(range(20), (i) => a.order("send hold", `o${i}`), { concurrency: "unbounded" })
    expect(yield* a.node.run(call(Wallet, "ann", "do served", { timeout: 500 }))).toBe("served")
  }, crashes)

  story("sends that hang again and again leave most of the time to callers", function*(stage) {
    const { Wallet, hung, open } = makeShop(strict)
    const a = yield* open(stage, "a", { stepTimeout: 2_000 })
    hung.add("hold")
    yield* Effect.all([...range(4).map((i) => a.order("send hold", `o${i}`)), Effect.sleep(9_000)])
    const probe = Effect.delay(Effect.isSuccess(a.node.run(call(Wallet, "ann", "pass", { timeout: 200 }))), 300)
    expect((yield* Effect.replicateEffect(probe, 80)).filter(Boolean).length).toBeGreaterThan(50)
  }, crashes)

  story("an operator can discard the failed send", function*(stage) {
    const a = yield* makeShop(strict).open(stage, "a")
    yield* Effect.all([a.order("send hold release"), Effect.sleep(15_000)])
    yield* a.node.run(DurableActors.discard((yield* waiting(a))[0].key))
    expect(yield* later(a.wallet)).toEqual(["release"])
  }, crashes)

  for (const [decision, expected] of [["resend", ["other", "hold", "release"]], ["discard", ["other", "release"]]]) {
    story(`an interrupted send is a dead letter that holds its sender until a ${decision}`, function*(stage) {
      const { hung, open } = makeShop(strict, new Set())
      const a = yield* open(stage, "a")
      hung.add("hold")
      yield* Effect.all([a.order("send hold"), a.operate(DurableActors.interrupt)])
      hung.clear()
      expect(yield* a.order("tell call")).toBe("Overloaded")
      yield* Effect.all([a.order("send release"), a.node.stop])
      const b = yield* open(stage, "b")
      yield* Effect.all([b.order("send other", "o2"), Effect.sleep(12_000)])
      const [{ key }] = yield* b.letters
      expect((yield* waiting(b))[0].reason).toContain(`retry or discard ${key}`)
      yield* b.node.run(Reflect.get(DurableActors, decision)(key))
      expect([yield* later(b.wallet), yield* notesLeft(stage)]).toEqual([expected, 0])
    }, { ...crashes, partitions: 1 })
  }

  story("a dead letter can be retried although the sends behind it have filled the outbox", function*(stage) {
    const { hung, open } = makeShop(strict, new Set())
    const a = yield* open(stage, "a", { maxOutboxBytes: 10_000 })
    hung.add("hold")
    yield* Effect.all([a.order("send hold"), a.operate(DurableActors.interrupt)])
    hung.clear()
    yield* a.order(`send ${range(20).join(" ")}`)
    yield* a.resend((yield* a.letters)[0])
    expect(yield* later(a.wallet)).toEqual(["hold", ...range(20).map(String)])
  }, crashes)

  // with one partition, all these sends come again together
  story("a dead letter can be retried although the sends behind it would fill the mailbox", function*(stage) {
    const { hung, open } = makeShop(strict, new Set())
    const a = yield* open(stage, "a", { mailboxCapacity: 2 })
    hung.add("hold")
    yield* Effect.all([a.order("send hold"), a.operate(DurableActors.interrupt), a.order("send 1 2 3")])
    hung.clear()
    // it is declined at first, and so comes again behind them
    yield* Effect.all([a.operate(DurableActors.pause), a.resend((yield* a.letters)[0]), Effect.sleep(100)])
    yield* a.operate(DurableActors.resume)
    expect(yield* later(a.wallet, 8_000)).toEqual(["hold", "1", "2", "3"])
  }, { ...crashes, partitions: 1 })

  story("a dead letter can be retried although the results behind it would fill the mailbox", function*({ host }) {
    let isDown = true
    const Shop = puppet("Shop", {
      start: (self) => {
        for (const one of [request("hold"), message("note sent")]) self.send(Shop, "x", one)
        for (const _ of range(3)) self.run(work("note done"))
      },
      hold: () => isDown ? Effect.fail("no") : "hold"
    }, strict)
    const a = yield* host("a", [Shop], { mailboxCapacity: 2 })
    const [{ key }] = yield* Effect.andThen(a.run(call(Shop, "x", "start")), later(a.run(deadLetters)))
    isDown = false
    const ref = yield* a.run(DurableActor.ref(Shop, "x"))
    yield* a.run(Effect.all([DurableActors.pause(ref), DurableActors.resend(key), Effect.sleep(100)]))
    yield* a.run(DurableActors.resume(ref))
    expect(yield* later(a.run(notes(Shop, "x")), 12_000)).toEqual(["hold", "sent", "done", "done", "done"])
  }, { ...crashes, partitions: 1 })

  story("the sends behind a failed one leave room in the mailbox for another sender", function*(stage) {
    const { open } = makeShop(strict)
    const a = yield* open(stage, "a", { mailboxCapacity: 2 })
    yield* a.order("send hold 1 2 3")
    // the other send is declined at first, and so comes again with those
    yield* Effect.all([a.operate(DurableActors.pause), a.order("send other", "o2"), a.operate(DurableActors.resume)])
    expect(yield* later(a.wallet, 5_000)).toEqual(["other"])
  }, { ...crashes, partitions: 1 })

  story("a send that is held back can be discarded", function*(stage) {
    const { hung, open } = makeShop(strict, new Set())
    const a = yield* open(stage, "a")
    hung.add("hold")
    yield* Effect.all([a.order("send hold"), a.operate(DurableActors.interrupt), a.order("send release")])
    const [{ key }] = yield* later(waiting(a), 12_000)
    yield* a.node.run(DurableActors.discard(key))
    expect(yield* later(waiting(a))).toEqual([])
  }, crashes)

  story("a release with relaxed order lets the later sends pass, and records that", function*(stage) {
    const a = yield* makeShop(strict).open(stage, "a")
    yield* Effect.all([a.order("send hold release"), a.node.stop])
    const b = yield* makeShop().open(stage, "b")
    expect([yield* later(b.wallet), yield* b.letters]).toMatchObject([["release"], [{ needsForce: true }]])
  }, crashes)

  story("the letters of an earlier release are retried oldest first", function*(stage) {
    const a = yield* makeShop().open(stage, "a")
    yield* Effect.all([a.order("refused 2"), a.node.stop])
    const b = yield* makeShop(strict).open(stage, "b")
    const [first, second] = yield* b.letters
    expect(yield* b.refusal(second)).toContain(`First retry or discard ${first.key}`)
  })

  for (const [options, force] of [[strict, false], [strict, true], [relaxed, false]]) {
    const passes = force || options !== strict
    const how = force ? "by force" : passes ? "only without it" : "neither now nor later"
    story(`a retried dead letter passes an earlier one that dies again ${how}`, function*(stage) {
      const a = yield* makeShop(relaxed, new Set(["1", "2"])).open(stage, "a")
      yield* Effect.all([a.order("checked 1 2"), a.node.stop])
      const { down, open } = makeShop(options, new Set(["1"]))
      const b = yield* open(stage, "b")
      const retryAll = Effect.flatMap(b.letters, Effect.forEach((letter) => b.resend(letter, { force })))
      yield* Effect.all([b.operate(DurableActors.pause), retryAll, b.operate(DurableActors.resume)])
      const seen = [yield* later(b.wallet), yield* b.letters]
      if (passes) return expect(seen).toMatchObject([["2"], [{ passedBy: ["Ask"], needsForce: true }]])
      expect(seen).toMatchObject([[], [{ needsForce: false }, { cause: expect.stringMatching(/has not run/) }]])
      down.clear()
      yield* retryAll
      expect([yield* later(b.wallet), yield* notesLeft(stage)]).toEqual([["1", "2"], 0])
    })
  }

  it("another value of the option is refused", () => {
    expect(() => DurableActors.layer([puppet("Wallet", {}, { order: "fifo" })])).toThrow(/`order` must be "strict"/)
  })
})

let isFull = false
const wrap = (store) => ({
  ...store,
  usage: Effect.sync(() => ({ bytes: isFull ? 100 : 0, maxBytes: 100, isFull, tables: {} })),
  commit: (batches) =>
    isFull && batches.some(({ writes }) => writes.some(({ table, value }) => table === "dead_letters" && value))
      ? Effect.as(Effect.sleep(2), batches.map(() => "Full"))
      : store.commit(batches)
})

story(
  "a full store makes neither a dead letter without its note, nor a note without its dead letter",
  function*(stage) {
    const a = yield* makeShop().open(stage, "a")
    isFull = true
    yield* Effect.all([a.order("send hold release"), Effect.sleep(5_000)])
    expect([yield* a.letters, yield* notesLeft(stage), stage.logged(/the store is full/).length > 0]).toEqual([
      [],
      0,
      true
    ])
    isFull = false
    expect([yield* later(a.wallet, 30_000), yield* a.letters]).toMatchObject([["release"], [{ passedBy: ["Tell"] }]])
  },
  { ...crashes, wrap }
)
