/** The driver of one commit asserts the duties of its protocol. Each test breaks one of them in a running node. */
import { Cause, Effect, Fiber } from "effect"
import { DurableActors } from "synod"
import { expect } from "vitest"
import { outcomeOf, story } from "../stage.js"
import { audit, balanceOf, credit, debit, makeJudge, move, transaction, Wallet } from "./market.js"

/** `body` gets the only epoch of a host, which must then end because of this rule. */
const breaking = (name, rule, body) =>
  story(name, function*(stage) {
    const judge = makeJudge()
    const a = yield* stage.host("a", [Wallet, judge.Judge])
    yield* a.run(audit("ann", "bob"))
    const { env, hosting } = yield* a.run(DurableActors.DurableActors)
    const { epoch, locks } = hosting.partitions.get(0)
    const { coordinators, participants } = hosting.named.transactions
    const defects = []
    env.tasks.onCrash = (_, cause) => defects.push(Cause.squash(cause).message)
    const site = { a, judge, epoch, locks, coordinator: coordinators.of(epoch), participant: participants.of(epoch) }
    const balances = yield* Effect.gen(() => body(site))
    expect(defects).toEqual([`broken invariant: ${rule}`])
    expect(epoch.isOpen).toBe(false)
    expect(yield* a.run(audit("ann", "bob"))).toEqual(balances)
  }, { partitions: 1, crashes: true })

breaking("a vote before a commit", "an actor votes only when its earlier steps are durable", function*({ a, epoch }) {
  epoch.whenDurable = (_, then) => then()
  const { submit } = epoch
  // the store is slow with the first transfer
  epoch.submit = (step) => step.foreign === undefined ? submit.call(epoch, step) : ++epoch.ticket
  const first = yield* Effect.forkChild(a.run(transaction([credit("ann", 5)])))
  yield* Effect.delay(a.run(move("ann", "bob", 1)), 100)
  yield* Fiber.join(first)
  return [104, 101]
})

breaking("a step of a locked actor", "an actor that has voted handles nothing", function*({ a, epoch, judge }) {
  epoch.prepared.add = () => {}
  const open = yield* Effect.forkChild(a.run(transaction([debit("ann", 1), judge.waiting])))
  yield* Effect.forkChild(Effect.delay(a.run(balanceOf("ann")), 100))
  yield* Effect.delay(judge.agree, 200)
  yield* Fiber.join(open)
  return [99, 100]
})

breaking("a decision in another epoch", "only the epoch that it names executes Decide", function*({ a, participant }) {
  const { items } = participant
  items.add = (item) => {
    if (item.request._tag === "Decide") item.request = { ...item.request, epoch: item.request.epoch - 1 }
    return Set.prototype.add.call(items, item)
  }
  yield* a.run(move("ann", "bob", 1))
  return [99, 101]
})

const unconfirmed = "a failure or a read counts only after the store has confirmed the epoch"

const confirmAtOnce = (epoch) => {
  epoch.step = ({ onCommitted }) => (onCommitted?.(), epoch.ticket)
}

breaking("an unconfirmed failure", unconfirmed, function*({ a, epoch }) {
  confirmAtOnce(epoch)
  expect(yield* outcomeOf(a.run(move("ann", "bob", 101)))).toBe("NotEnough")
  return [100, 100]
})

breaking("an unconfirmed read", unconfirmed, function*({ a, epoch, judge, participant }) {
  const open = yield* Effect.forkChild(a.run(transaction([debit("ann", 1), judge.waiting])))
  yield* Effect.sleep(100)
  confirmAtOnce(epoch)
  for (const lock of participant.locks.all.values()) lock.home = { partition: 0, epoch: 0 }
  participant.locks.endOrphans()
  yield* Effect.delay(judge.agree, 100)
  yield* Fiber.join(open)
  return [99, 100]
})

breaking("two attempts of a key", "a coordinator has one attempt for each key", function*({ a, judge, locks }) {
  const pay = Effect.forkChild(a.run(transaction([debit("ann", 1), judge.waiting], { key: "order" })))
  const first = yield* pay
  yield* Effect.sleep(100)
  locks.held.clear()
  const second = yield* pay
  yield* Effect.delay(judge.agree, 100)
  yield* Fiber.joinAll([first, second])
  return [99, 100]
})

const keyInUse = "nobody uses the row of a key while its transaction has an attempt"

breaking("an early release of a key", keyInUse, function*({ a, coordinator }) {
  const { run } = coordinator
  coordinator.run = (one) => {
    run.call(coordinator, one)
    one.site.release()
  }
  yield* a.run(move("ann", "bob", 1, { key: "order" }))
  return [99, 101]
})
