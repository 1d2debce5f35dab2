/**
 * Small applications from seeds. A plan is a tree of scripts, so each run ends. An actor notes each script that it runs, with
 * all that the script has seen, so an ending shows the order of events.
 */
import { Clock, Effect, Schedule, Schema, Stream } from "effect"
import { Actor, DurableActor, DurableActors } from "synod/durable"
import { ActorCheck } from "synod/lab"
import { withOutside } from "../../../src/lab/applications/internal/Outside.js"

/** `does` names an entry of `actions`. Most actions start another script, which is `next`. */
export interface Action {
  readonly does: string
  readonly next?: Script
  readonly [detail: string]: unknown
}

export interface Script {
  readonly name: string
  readonly actions: ReadonlyArray<Action>
}

export interface Plan {
  readonly clients: Readonly<Record<string, Script>>
  readonly isSymmetric?: boolean
  /** What the actor `a` runs at its first two wakes. */
  readonly onWake?: Script
  readonly isSingleton?: boolean
  /** Without it, the operator retries no dead letter. */
  readonly hasOperator?: boolean
  readonly hasIndex?: boolean
  readonly jobs?: { readonly attempts: number; readonly timeout?: number; readonly hasOnGiveUp?: boolean }
}

/** Returns a function that picks one of its arguments. */
export const pickerOf = (seed: number) => {
  let state = Math.imul(seed, 0x2c1b3c6d)
  return <A>(...options: ReadonlyArray<A>): A => {
    state = state + 0x9e3779b9 | 0
    const bits = Math.imul(state ^ state >>> 16, 0x21f0aaad)
    return options[(Math.imul(bits ^ bits >>> 15, 0x735a2d97) >>> 8) % options.length]
  }
}

/** An application draws from one theme, so that its few actions meet each other. */
const themes = [
  { step: "send send send call crash" },
  { step: "call call both send fail crash" },
  { step: "remind remind remind repeat cancel send" },
  { step: "run run cancelJob", job: "write write request request choose fail" },
  { step: "run run send", job: "call call both notify fail" },
  { step: "send call row row publish delete remind" },
  { step: "write request choose notify send call" },
  { step: "send call remind repeat cancel run cancelJob row publish delete fail crash", job: "call request notify" }
]

/** The first client of these begins with a transaction. */
const transactionThemes = [
  { step: "send send start start fail crash", isTransacting: true },
  { step: "call call send start", isTransacting: true },
  { step: "run run cancelJob send", job: "transact transact call fail", isTransacting: true },
  { step: "row publish delete remind cancel fail write", isTransacting: true }
]

export const planOf = (seed: number, theme = themes[seed % themes.length]): Plan => {
  const pick = pickerOf(seed)
  const isSymmetric = pick(true, false, false, false) && theme.job?.includes("call") !== true
  let [left, count] = [isSymmetric ? 1 : pick(2, 3, 4), 0]
  const leaf = (...actions): Script => ({ name: `s${count++}`, actions })
  const script = (place, at, size = pick(0, 0, 1, 2)): Script => {
    const { actions, name } = leaf()
    const taken = Math.max(0, Math.min(size, left))
    left -= taken
    for (let i = 0; i < taken; i++) actions.push(action(pick(...theme[place].split(" ")), place, at))
    return { name, actions }
  }
  const call = (to, size?): Action => ({
    does: "call",
    to,
    how: pick("ask", "ask", "tell"),
    hasKey: pick(true, false, false),
    timeout: pick(undefined, undefined, 4_000),
    retries: pick(0, 0, 1),
    next: script("step", to, size)
  })
  const parts = (size?) =>
    pick(["a", "b"], ["b", "a"], ["c", "b"], ["c", "a", "b"]).map((to) => ({ to, next: script("step", to, size) }))
  const transact = (size?): Action => ({ ...call("a", 0), does: "transact", parts: parts(size) })
  const action = (does, place, at): Action => {
    const [other, name] = [at === "a" ? "b" : "a", pick("x", "y", "z")]
    const to = does === "send" || place === "job" ? pick(at, other) : other
    switch (does) {
      case "call":
        return call(to)
      case "transact":
        return transact()
      case "start":
        return { does, parts: parts(), onCommit: leaf(), onAbort: leaf() }
      case "both":
        if (isSymmetric) return call(to)
        left--
        return { does, calls: [call(to, 0), call(to, 0)].map((one) => ({ ...one, retries: 0 })) }
      case "send":
      case "notify":
        return { does, to, next: does === "send" ? script("step", to) : leaf() }
      case "remind":
        return { does, name, after: pick(0, 100, 200, 300, 2_000), next: script("step", at) }
      case "repeat":
        return { does, name, every: pick(100, 200), next: leaf({ does: "stop", name, times: pick(2, 3) }) }
      case "request":
        return { does, timeout: pick(undefined, undefined, 4_000) }
      case "cancel":
        return { does, name }
      case "run":
        left = Math.max(left, 1)
        return { does, name: pick("j", undefined), next: script("job", at, pick(1, 1, 2)), result: leaf() }
      default:
        return { does }
    }
  }
  const first = theme.isTransacting ? transact(1) : call("a", isSymmetric ? 1 : pick(1, 2, 2, 3))
  const second = isSymmetric ? undefined : { ...call(pick("a", "a", "b"), left), retries: 0 }
  const ann = second !== undefined && pick(true, false) ? leaf(first, second) : leaf(first)
  const reminder = { does: "remind", name: "x", after: 200, next: leaf() }
  const onWake = pick(true, false, false, false) ? pick(leaf(), leaf(), leaf(reminder)) : undefined
  return {
    clients: ann.actions.length === 2 ? { ann } : { ann, bob: isSymmetric ? ann : leaf(second) },
    isSymmetric,
    onWake,
    isSingleton: onWake !== undefined && pick(true, false),
    jobs: { attempts: pick(1, 2, 2, 5), timeout: pick(undefined, 4_000), hasOnGiveUp: pick(true, true, false) }
  }
}

export const transactionPlanOf = (seed: number): Plan =>
  planOf(seed, transactionThemes[seed % transactionThemes.length])

/** `by` is the client that has caused it, and `seen` is what a job has seen. `at` is a time of its sender. */
const fields = {
  script: Schema.String,
  by: Schema.String,
  seen: Schema.Array(Schema.String),
  at: Schema.optional(Schema.Number)
}
class Ask extends Actor.Request("Ask", { payload: fields, success: Schema.Int, failure: Schema.String }) {}
class Tell extends Actor.Message("Tell", fields) {}
class Wake extends Actor.Message("Wake") {}
class Work extends Actor.Message("Work", { ...fields, result: Schema.String }) {}

const ledger = ActorCheck.table<ReadonlyArray<string>>("ledger")
const lineOf = ({ next }, { by }) => ({ script: next.name, by, seen: [] })
const timesOf = (notes, name) => notes.filter((note) => note.startsWith(`${name} `)).length

/** A script writes at most twice, so that a long Schedule adds few states. */
const write = ({ as }, { by, script: own }, script = as ?? own) =>
  Effect.asVoid(ledger.update("all", (all = []) => timesOf(all, script) < 2 ? [...all, `${script} ${by}`] : all))

const partsOf = ({ parts }, context) =>
  parts.map((one) => DurableActor.part(context.types[one.to], one.to, new Ask(lineOf(one, context))))

const call = (action, context) => {
  const { hasKey, how = "ask", next, retries = 0, timeout, to } = action
  const message = new (how === "ask" ? Ask : Tell)(lineOf(action, context))
  const options = hasKey ? { key: `${next.name} ${context.by}` } : { once: next.name }
  return DurableActor.ref(context.types[to], to).pipe(
    Effect.flatMap((ref) =>
      action.parts === undefined
        ? Reflect.get(DurableActor, how)(ref, message, options)
        : DurableActor.transaction(partsOf(action, context), options)
    ),
    (once) =>
      timeout === undefined
        ? once
        : Effect.timeoutOrElse(once, { duration: timeout, orElse: () => Effect.fail("late") }),
    Effect.retry({ times: retries }),
    Effect.match({ onSuccess: (answer) => String(answer ?? "told"), onFailure: (error) => error._tag ?? error })
  )
}

/** A note that begins with @ is a stored time. Endings leave those out, and show only what was decided from them. */
const isStamp = (note) => note.startsWith("@")
const withoutStamps = (notes) => notes.filter((note) => !isStamp(note))
const stampIn = (notes) => Number(notes.find(isStamp)?.slice(1))
const timed = (f) => (action, context) => Effect.map(Clock.currentTimeMillis, (now) => f(now, action, context))
const inWindow = ({ from, to }, millis) => millis >= from && millis < to ? "inside" : "outside"

/** Each may return an Effect. If its result is a text, the script has seen that. */
const actions = {
  call,
  transact: call,
  start: (action, context) =>
    context.self.transaction(partsOf(action, context), {
      onCommit: new Tell(lineOf({ next: action.onCommit }, context)),
      onAbort: new Tell(lineOf({ next: action.onAbort }, context))
    }),
  both: ({ calls }, context) =>
    Effect.map(Effect.forEach(calls, (one) => call(one, context), { concurrency: 2 }), String),
  send: (action, context) => context.self.send(context.types[action.to], action.to, new Tell(lineOf(action, context))),
  remind: (action, context) =>
    context.self.remind(action.name, { after: action.after }, new Tell(lineOf(action, context))),
  repeat: (action, context) =>
    context.self.remind(action.name, { every: action.every }, new Tell(lineOf(action, context))),
  cancel: ({ name }, { self }) => self.cancel(name),
  stop: ({ name, times }, { notes, script, self }) => timesOf(notes, script) + 1 >= times && self.cancel(name),
  run: (action, context) =>
    context.self.run(new Work({ ...lineOf(action, context), result: action.result.name }), { name: action.name }),
  cancelJob: (_, { self }) => self.cancelJob("j"),
  row: (_, { by, script, self: { collections: { rows } } }) =>
    Effect.map(rows.size, (size) => rows.set(size, `${script} ${by}`)),
  publish: (_, { by, script, self }) => self.publish(`${script} ${by}`),
  delete: (_, { self }) => self.delete(),
  fail: (_, { _tag }) => _tag === "Ask" || _tag === "Work" ? Effect.fail("no") : undefined,
  /** Any time can pass in the model, so only a real run sleeps. */
  pause: () => withOutside(({ pause }) => pause ?? Effect.void),
  stamp: timed((now, { ahead }) => `@${now + ahead}`),
  deadline: timed((now, action, context) => {
    context.self.remind("deadline", { at: new Date(now + action.ahead) }, new Tell(lineOf(action, context)))
    return `@${now + action.ahead}`
  }),
  extend: timed((now, { ahead }, { notes }) => now < stampIn(notes) && `@${Math.max(stampIn(notes), now + ahead)}`),
  window: timed((now, action, { notes }) => inWindow(action, now - stampIn(notes))),
  report: timed((at, action, context) =>
    void context.self.send(context.types[action.to], action.to, new Tell({ ...lineOf(action, context), at }))
  ),
  compare: (action, { at, notes }) => Effect.succeed(inWindow(action, at - stampIn(notes))),
  find: ({ range }, { types }) =>
    Effect.match(Stream.runCollect(DurableActors.find(types.b, "steps", range)), {
      onSuccess: (all) => `found ${Array.from(all, ({ id, state }) => id + state.length)}`,
      onFailure: () => "no index"
    }),
  need: ({ steps }, { notes }) => notes.length < steps && Effect.die("boom"),
  promise: ({ inner }, context) =>
    Effect.flatMap(Effect.promise(async () => await Promise.resolve(inner)), (one) => actions[one.does](one, context)),
  crash: () => Effect.die("boom"),
  write,
  request: (action, context) => {
    if (action.timeout !== undefined) return Effect.ignore(Effect.timeout(write(action, context), action.timeout))
    const request = ActorCheck.mayFail(write(action, context))
    return context._tag === "Work" ? request : Effect.catch(request, () => Effect.succeed("failed"))
  },
  choose: () => ActorCheck.choose("heads", "tails"),
  notify: (action, context) =>
    Effect.flatMap(
      ledger.add(`${action.next.name} ${context.by}`, []),
      (isNew) =>
        isNew ? ActorCheck.notify(context.types[action.to], action.to, new Tell(lineOf(action, context))) : Effect.void
    )
}

const scriptsIn = (part): ReadonlyArray<Script> =>
  typeof part === "object" ? [..."actions" in part ? [part] : [], ...Object.values(part).flatMap(scriptsIn)] : []

/** It has the actors `A "a"`, `B "b"` and `B "c"`, and no claims. */
export const applicationOfPlan = (plan: Plan): ActorCheck.Options => {
  const { clients, isSingleton, isSymmetric, jobs = { attempts: 2 }, onWake } = plan
  const scripts = new Map(scriptsIn(plan).map((script) => [script.name, script.actions]))
  const perform = (context) =>
    Effect.forEach(scripts.get(context.script), (action) => {
      const result = actions[action.does](action, { ...context, types })
      return Effect.isEffect(result) ? result : Effect.void
    }).pipe(Effect.map((results) => results.filter((result) => typeof result === "string")))
  const step = (self, notes, { _tag, at, by, script, seen }) =>
    Effect.map(perform({ _tag, at, by, script, self, notes }), (more) => {
      const stamps = [...notes, ...more].filter(isStamp).slice(-1)
      return [...stamps, ...withoutStamps(notes), [script, by, ...seen, ...withoutStamps(more)].join(" ")]
    })
  const resultOf = ({ by, result }, seen) => new Tell({ script: result, by, seen })
  const typeOf = (name, options = {}) =>
    DurableActor.make(name, {
      order: "relaxed",
      messages: [Ask, Tell, Wake],
      jobs: [Work],
      jobOptions: {
        Work: {
          retry: Schedule.max([Schedule.spaced(100), Schedule.recurs(jobs.attempts - 1)]),
          timeout: jobs.timeout,
          onGiveUp: jobs.hasOnGiveUp ? (job) => resultOf(job, ["given up"]) : undefined
        }
      },
      state: Schema.Array(Schema.String),
      initial: () => [],
      collections: { rows: DurableActor.map(Schema.Int, Schema.String) },
      events: Schema.String,
      ...options
    }).on((self) => ({
      Ask: (notes, message) => Effect.map(step(self, notes, message), (all) => Actor.reply(notes.length, all)),
      Tell: (notes, message) => step(self, notes, message),
      Wake: (notes) =>
        timesOf(notes, onWake.name) < 2 ? step(self, notes, { script: onWake.name, by: "wake", seen: [] }) : notes
    }), { Work: (job) => Effect.map(perform({ ...job, _tag: "Work" }), (seen) => resultOf(job, seen)) })
  const b = typeOf("B", plan.hasIndex && { indexes: { steps: (notes) => notes.length } })
  const types = {
    a: typeOf("A", onWake && { onWake: () => new Wake(), singletons: isSingleton ? ["a"] : [] }),
    b,
    c: b
  }
  const client = (by, { name }) => Effect.flatMap(perform({ by, script: name }), (seen) => ledger.add(by, seen))
  return ActorCheck.make({
    actors: [types.a, types.b],
    clients: Object.fromEntries(Object.entries(clients).map(([by, script]) => [by, client(by, script)])),
    symmetry: isSymmetric ? Object.keys(clients) : [],
    maxResends: plan.hasOperator ? 1 : 0,
    allow: ["dead letters", "deadlocks", "crashes"]
  })
}

export const applicationOf = (seed: number): ActorCheck.Options => applicationOfPlan(planOf(seed))

/** Returns all that a view shows of such an application, as a text. */
export const endingOf = ({ actors }: ActorCheck.Options, view: ActorCheck.View): string =>
  JSON.stringify([
    ...["a", "b", "c"].map((id) => {
      const type = actors[id === "a" ? 0 : 1]
      return [
        withoutStamps(view.stateOf(type, id)),
        [...view.rowsOf(type, id, "rows").values()],
        view.eventsOf(type, id)
      ]
    }),
    view.entriesOf(ledger)
  ])
