/** Plans with deadlines, windows, indexes, promises and dead letters. Each has one main subject, and draws the rest at random. */
import { type Action, pickerOf, type Plan, planOf, type Script } from "./generator.js"

/** A check that must find times takes several times as long, so those subjects are rarer. */
const subjects = ["window", "deadline", "two stamps"].flatMap((
  timed
) => [timed, "index", "dead letter", "other", "index"])

export const mixedPlanOf = (seed: number): Plan => {
  const pick = pickerOf(seed)
  let count = 0
  const script = (...actions: ReadonlyArray<Action>): Script => ({ name: `s${count++}`, actions })
  const some = <A>(...options: ReadonlyArray<A>) => pick([], [pick(...options)])
  const call = (to, ...actions) => ({ does: "call", to, how: pick("ask", "tell"), next: script(...actions) })
  const send = (to, ...actions) => ({ does: "send", to, next: script(...actions) })
  const remind = (...actions) => ({ does: "remind", name: "x", after: pick(0, 1_000, 2_000), next: script(...actions) })
  const run = (inJob, ...after) => ({
    does: "run",
    name: pick("j", undefined),
    next: script(...inJob),
    result: script(...after)
  })
  const extra = () => some({ does: "row" }, { does: "publish" }, { does: "promise", inner: { does: "choose" } })
  /** A client's action that leads to a step of this actor, in one of the ways that there are. */
  const reach = (to, ...actions) => {
    const other = to === "a" ? "b" : "a"
    return pick(
      call(to, ...actions),
      call(to, ...actions),
      call(other, send(to, ...actions)),
      call(other, call(to, ...actions)),
      call(to, remind(...actions)),
      call(to, run([], ...actions))
    )
  }
  const pause = { does: "pause" }
  const windowOf = (does, ahead = 0) => {
    const from = pick(0, 1_000, 1_500, 2_000, 3_000) - ahead
    return { does, from, to: from + pick(1_000, 1_000, 2_000, Infinity) }
  }
  const clientsOf = (first, second) =>
    pick({ ann: script(...first, ...second) }, { ann: script(...first), bob: script(...second) })
  const ahead = pick(0, 2_000, 3_000)
  switch (subjects[seed % subjects.length]) {
    case "window": {
      const decide = () => [pause, reach("a", windowOf("window", ahead), ...some({ does: "stamp", ahead }))]
      return { clients: clientsOf([call("a", { does: "stamp", ahead }, ...extra())], decide()) }
    }
    case "deadline": {
      const open = { does: "deadline", ahead: 3_000, next: script({ does: "window", from: -Infinity, to: 0 }) }
      const later = pick({ does: "extend", ahead: pick(1_000, 2_000) }, windowOf("window", 3_000))
      return { clients: clientsOf([call("a", open)], [pause, call("a", later, ...extra())]) }
    }
    case "two stamps": {
      const report = { does: "report", to: "a", next: script(windowOf("compare", ahead)) }
      return { clients: clientsOf([call("a", { does: "stamp", ahead })], [pause, call("b", report, ...extra())]) }
    }
    case "index": {
      const find = { does: "find", range: pick({}, { equals: 1 }, { equals: 2 }, { limit: 1 }) }
      const writes = [reach("b", ...extra()), call("c"), ...some(call("b"), call("c"), call("b", send("c")))]
      const reads = pick([find], [find], [find, call("c")], [reach(pick("a", "b"), find)], [call("a", run([find]))])
      return { hasIndex: true, clients: { ann: script(...writes), bob: script(...reads) } }
    }
    case "dead letter": {
      const need = [...some({ does: "write" }, call("c")), { does: "need", steps: pick(1, 1, 2) }]
      const dying = pick(
        call("a", send("b", ...need), ...some(send("b"), send("b", ...need))),
        call("a", { ...call("b", ...need), how: "tell" }),
        { ...call("b", ...need), how: "tell" },
        call("b", run([{ does: "promise", inner: { does: "request" } }]))
      )
      const repair = [pause, reach("b", ...some({ does: "cancelJob" }, { does: "row" }))]
      return { hasOperator: true, jobs: { attempts: 1 }, clients: clientsOf([dying], repair) }
    }
    default:
      return planOf(seed)
  }
}
