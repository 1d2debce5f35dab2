// A node of defaults.mjs. It runs the package in the folder that its first argument names, with the options in its second.
import { createRequire } from "node:module"
import process from "node:process"

const inFlight = 64
const day = 86_400_000

const require = createRequire(`${process.argv[2]}/`)
const load = (name) => import(require.resolve(name))
const { Clock, Deferred, Duration, Effect, Layer, Logger, ManagedRuntime, Schema } = await load("effect")
const { Activity, Workflow } = await load("effect/workflow")
const { Actor, ActorNode, DurableActor, Task } = await load("./dist/index.js")
const ActorWorkflows = await load("./dist/durable/ActorWorkflows.js")

class Add extends Actor.Request("Add", { success: Schema.Int }) {}
const Counter = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0 }).on({
  Add: (count) => Actor.reply(count + 1, count + 1)
})
const add = (n, options) => Effect.flatMap(DurableActor.ref(Counter, `${n % 1_000}`), DurableActor.ask(new Add(), options))

// releases before 0.10.0 give such a call a key by themselves, and refuse the option
const charge = /^0\.\d\./.test(require("./package.json").version) ? {} : { once: "charge" }
const Order = Workflow.make("Order", { payload: { id: Schema.String, n: Schema.Int }, idempotencyKey: ({ id }) => id })
const orders = Order.toLayer(({ n }) =>
  Effect.andThen(
    Activity.make({ name: "charge", execute: Effect.asVoid(Effect.orDie(add(n, charge))) }),
    Activity.make({ name: "mail", execute: Effect.void })
  )
)

const Mail = Task.make("Mail", { payload: { n: Schema.Int } })
const deliveries = new Map()
const mailer = Mail.on(({ n }) => Deferred.succeed(deliveries.get(n), undefined))

/** Adds a task, and waits until it runs. */
const mail = (n) =>
  Effect.gen(function*() {
    deliveries.set(n, yield* Deferred.make())
    yield* Task.add(Mail, { n })
    yield* Deferred.await(deliveries.get(n))
    deliveries.delete(n)
  })

let keys = 0
const newKey = () => `order ${process.pid}-${keys++}`
const sleep = (millis) => Effect.runPromise(Effect.sleep(millis))

const workloads = {
  plain: (n) => add(n, {}),
  keyed: (n) => add(n, { key: newKey() }),
  task: mail,
  workflow: (n) => Order.execute({ id: newKey(), n })
}

/** The node that makes old keys begins in the past, and its clock skips ahead to the present. */
const options = JSON.parse(process.argv[3])
let behind = options.lostAfter === undefined ? 0 : 2 * day
const real = Effect.runSync(Clock.Clock.useSync((clock) => clock))
const sleepers = new Set()
const lagging = Object.assign(Object.create(real), {
  currentTimeMillisUnsafe: () => real.currentTimeMillisUnsafe() - behind,
  currentTimeNanosUnsafe: () => real.currentTimeNanosUnsafe() - BigInt(behind) * 1_000_000n,
  monotonicTimeNanosUnsafe: () => real.monotonicTimeNanosUnsafe() + BigInt(2 * day - behind) * 1_000_000n,
  sleep: (duration) =>
    Effect.callback((resume) => {
      const sleeper = { left: Duration.toMillis(duration), wake: () => resume(Effect.void) }
      const timer = setTimeout(() => sleepers.delete(sleeper) && sleeper.wake(), Math.min(sleeper.left, 2 ** 31 - 1))
      sleepers.add(sleeper)
      return Effect.sync(() => clearTimeout(timer) ?? sleepers.delete(sleeper))
    })
})
for (const name of ["currentTimeMillis", "currentTimeNanos", "monotonicTimeNanos"]) {
  lagging[name] = Effect.sync(lagging[`${name}Unsafe`])
}

const skip = (millis) => {
  behind -= millis
  for (const sleeper of Array.from(sleepers)) { // one that wakes may sleep again at once
    sleeper.left -= millis
    if (sleeper.left <= 0 && sleepers.delete(sleeper)) sleeper.wake()
  }
}

const node = ManagedRuntime.make(
  Layer.provideMerge(orders, ActorNode.layer([Counter, mailer, ActorWorkflows.engine()], options)).pipe(
    Layer.provideMerge([Logger.layer([]), behind === 0 ? Layer.empty : Layer.succeed(Clock.Clock, lagging)])
  )
)

const run = async (operation, isOver, callers = inFlight) => {
  let count = 0
  const caller = Effect.whileLoop({ while: () => !isOver(count), body: () => operation(count++), step: () => {} })
  await node.runPromise(Effect.all(Array.from({ length: callers }, () => caller), { concurrency: "unbounded" }))
  return count
}

const rateOf = async ({ millis, workload }) => {
  const start = performance.now()
  const count = await run(workloads[workload], () => performance.now() - start > millis)
  return { rate: 1_000 * count / (performance.now() - start) }
}

/** Uses keys, and lets two days pass, until the answers of the first and the last one have expired. */
const makeOldKeys = async (count) => {
  const keyed = (n) => add(n, { key: `payment ${n}` })
  await run(keyed, (done) => done >= count, 512)
  for (let left = behind; left > 0; left -= 60_000) {
    skip(60_000)
    await sleep(1)
  }
  const sample = Array.from({ length: 200 }, (_, i) => Math.floor(i * count / 200))
  const isRefused = (n) => node.runPromise(Effect.isFailure(keyed(n)))
  for (let left = 300; left > 0; left--) {
    if ((await Promise.all(sample.map(isRefused))).every(Boolean)) return `${count} keys are older than their answers`
    await sleep(1_000)
  }
  throw new Error("the answers have not expired")
}

// a start takes some heartbeats, and those of the node that makes old keys are minutes apart
const starting = setInterval(() => behind > 0 && skip(20_000), 10)
await node.runPromise(Effect.eventually(add(0, {})))
clearInterval(starting)
process.on("message", async (message) => {
  process.send(await (message.oldKeys === undefined ? rateOf(message) : makeOldKeys(message.oldKeys)))
})
// with those heartbeats, a clean stop would take minutes
process.on("disconnect", () => options.lostAfter === undefined ? node.dispose() : process.exit(0))
process.send("ready")
