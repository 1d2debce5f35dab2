/** Turns a search into verdicts, and says on what they depend. */
import * as Duration from "effect/Duration"
import { tagOf } from "../../../network/codec/tree/Schemas.js"
import { linesOf } from "../../story/text.js"
import type { Application, Claim } from "./Application.js"
import type { Exploration } from "./explore.js"
import { inactivityOf, neverWrittenIn } from "./inactivity.js"
import { readingsOf } from "./readings.js"
import { type Cells, keyOf } from "./rules/cells.js"
import { eachRunEnds } from "./search/Search.js"
import { recordsOf } from "./story.js"
import { codeOfDate } from "./tasks/Cases.js"
import { manyAttempts } from "./tasks/job.js"
import { noRefusedCalls, problems, type Report, type Verdict } from "./types.js"
import { viewOf } from "./view.js"

const counted = (count: number, noun: string): string =>
  `${count.toLocaleString("en-US")} ${noun}${count === 1 ? "" : "s"}`

const listed = (all: Iterable<string>): string => [...all].join(", ")

const manyNames = 16
const manyHistories = 500

/** Names the likely causes of a search without an end. */
const growthOf = ({ cells, runner }: Exploration["worlds"]): ReadonlyArray<string> => [
  ...cells.filter(({ slot, value }) => slot.startsWith("count names ") && value === manyNames).map(({ name }) =>
    `${name.slice("names ".length)} gets a new key or id in each round, so no state repeats. ` +
    "Use self.send in place of a call, do not read the key of a job that only polls, or end the loop after a few rounds"
  ),
  ...new Set(cells.flatMap(({ kind, value }) => {
    const lane = kind === "sends" ? value as Cells["sends"] : undefined // it has that kind
    return lane?.queue.length === manyNames
      ? `the sends from ${keyOf(lane.from)} to ${keyOf(lane.to)} pile up. Let the next one wait for an answer`
      : []
  })),
  ...[...runner.lengthy].map((place) =>
    `${place} makes many calls or choices. If it polls, end its loop after a few rounds`
  ),
  ...[...runner.histories].filter(([, count]) => count > manyHistories).sort((a, b) => b[1] - a[1]).slice(0, 1)
    .map(([place, count]) =>
      `${place} has run in ${counted(count, "way")}. If it retries a request, leave that to \`retry\` of \`jobOptions\``
    )
]

const coverageOf = ({ maxFaults }: Application, faults: number, walks: NonNullable<Report["walks"]>): string =>
  `no violation was found in ${faults > 0 ? `any run with fewer than ${counted(faults, "fault")}, nor in ` : ""}` +
  `${counted(walks.count, "random walk")} with up to ${counted(maxFaults, "fault")}. The walks have visited ` +
  `${counted(walks.states, "state")} in up to ${
    counted(walks.longest, "event")
  } each, and ${walks.ended} have reached an end`

const unexploredOf = (
  given: Application,
  { counterexample, faults, search, walks, worlds }: Exploration
): ReadonlyArray<string> => {
  const { sleeps, timeouts, unexplored, uses } = worlds.runner.findings
  const has = (kind: string) => given.claims.some((claim) => claim.kind === kind)
  const isBounded = search.hasCuts && unexplored.size === 0 && search.limit === undefined
  const dated = new Set([...uses.calendar, ...given.clock === "stored" ? [] : worlds.runner.variables.dates.values()])
  const { cases, variables: { dates } } = worlds.runner
  const computing = [...worlds.runner.times.derived].flatMap(([place, kind]) => kind === "computed" ? place : [])
  const earliest = Math.min(...dates.keys())
  const all = [
    ...unexplored,
    given.dates.length > 0 && uses.clock.size > 0 && earliest < given.start &&
    `${dates.get(earliest)} has a date that \`clock\` does not reach. Add \`${codeOfDate(earliest)}\` to its list`,
    ...[...timeouts].map(([place, millis]) =>
      given.maxFaults === 0 && (sleeps.get(place) ?? 0) >= millis &&
      `${place} sleeps beyond the timeout of a call to it. Raise that timeout, or raise maxFaults to follow it`
    ),
    given.dates.length === 0 && uses.clock.size > 0 && dated.size > 0 &&
    `${
      listed(dated)
    } uses the calendar or a fixed date. Give \`clock\` a date for each case, such as a Sunday or the end ` +
      "of a month: `clock: [new Date(\"2030-01-31T12:00Z\")]`",
    given.isClockGuessed && computing.length > 0 &&
    `${
      listed(computing)
    } keeps a value that it computes from the time, such as an age or a price. The check cannot tell which ` +
      "of its values matter. List a duration for each, such as `clock: [\"5 days\"]`, or set `clock: \"stored\"` if none does",
    given.random === undefined && uses.random.size > 0 &&
    `${listed(uses.random)} draws a random number. Add \`random: "ids"\` if it only becomes an identifier. Otherwise ` +
      "list a fraction for each branch, such as `random: [0, 0.5]`",
    search.limit !== undefined &&
    `the search has reached its ${search.limit} among the runs with ${
      counted(faults, "fault")
    }. Raise that, use fewer ` +
      "clients, or declare a symmetry. If reminders keep changing a state, set maxReminders",
    ...search.limit === undefined ? [] : growthOf(worlds),
    walks !== undefined && counterexample === undefined && coverageOf(given, faults, walks),
    isBounded && (has("eventually") || has("atEnd")) &&
    "maxReminders cuts some runs short, so their future is unknown. Raise it, or use only always and sometimes",
    worlds.runner.findings.ran.size === 0 && unexplored.size === 0 && !search.hasCuts &&
    "no handler has run. Let a client call an actor"
  ].filter((text) => text !== false)
  return all.length === 0 && counterexample === undefined ? cases.missed : all
}

const timesOf = ({ application, times }: Exploration["worlds"]["runner"], durations: ReadonlyArray<number>): string => {
  const { countsAllJumps, dates, maxClockJumps, start } = application
  const format = (millis: number) => Duration.format(Duration.millis(Math.abs(millis)))
  const found = [...times.offsets].sort((a, b) => a - b)
    .map((millis) => millis === 0 ? "at" : `${format(millis)} ${millis < 0 ? "before" : "after"}`)
  return `the clock begins at ${new Date(start).toISOString()}, and follows reminders and sleeps. ` +
    (found.length === 0
      ? ""
      : `It visits the boundaries that the check has found: ${listed(found)} a timestamp in a state or a message. `) +
    `${countsAllJumps ? "In all it makes" : "It also makes"} at most ${counted(maxClockJumps, "jump")} of ` +
    `${listed([1, ...durations].map(format))} or ten years${durations.length > 1 ? ", or of their differences" : ""}` +
    `${dates.map((date) => `, or to ${new Date(date).toISOString()}`).join("")}, or next to a boundary or a reminder`
}

const boundsOf = (given: Application, { notes, worlds }: Exploration): ReadonlyArray<string> => {
  const { allow, clients, clock, forceResends, maxFaults, maxReminders, maxResends, random } = given
  const { uses } = worlds.runner.findings
  return [
    `${counted(Object.keys(clients).length, "client")}, and at most ${counted(maxFaults, "fault")} in a run`,
    maxReminders < Infinity && `at most ${counted(maxReminders, "reminder")} may change an actor in a run`,
    typeof clock === "object" && timesOf(worlds.runner, clock),
    allow.includes("dead letters") &&
    `an operator retries at most ${counted(maxResends, "dead letter")} in a run (maxResends), ` +
      `${forceResends ? "also" : "but never"} with force (forceResends)`,
    typeof random === "object" && uses.random.size > 0 && `${listed(uses.random)} draws only ${random.join(", ")}`,
    ...worlds.runner.findings.bounds,
    ...notes
  ].filter((text) => text !== false)
}

const assumptionsOf = (given: Application, { worlds }: Exploration): ReadonlyArray<string> => {
  const { findings: { uses }, hasEndlessJobs } = worlds.runner
  return [
    given.allow.includes("variables") ?
      "no decision depends on a variable that changes, or that hides a clock or a source of chance" :
      "all state is in the actors and in tables, and none in variables or files",
    "the outside systems do only what their stubs do",
    "the order of the fibers inside one handler, job or client does not matter",
    "the nodes run one release with default options, nothing is full, and an operator only retries dead letters",
    ...given.engine?.assumptions ?? [],
    uses.clock.size > 0 &&
    (given.clock === "stored"
      ? `${
        listed(uses.clock)
      } reads the clock, and no decision depends on that. This is tested only at a sample of times`
      : `${listed(uses.clock)} reads the clock, and the clocks of all nodes agree`),
    uses.ids.size > 0 && `the random identifiers of ${listed(uses.ids)} are only compared for equality`,
    worlds.runner.application.outwardTypes.length > 0 &&
    `a former host of ${listed(worlds.runner.application.outwardTypes)} begins no handler after its successor has`,
    hasEndlessJobs && `a Schedule that allows ${counted(manyAttempts, "attempt")} has no end`,
    given.claims.some(({ kind }) => kind === "atEnd" || kind === "eventually") &&
    "a step or an answer that is possible again and again happens at some time"
  ].filter((text) => text !== false)
}

/** Returns where `holds` rests on the user's word or on chosen values. */
const caveatsOf = (
  { allow, clock, isClockGuessed, random }: Application,
  { worlds }: Exploration
): ReadonlyArray<string> => {
  const { uses } = worlds.runner.findings
  return [
    uses.clock.size > 0 && (clock === "stored" && isClockGuessed
      ? "only if no decision depends on a time: the check has found none, but cannot prove it"
      : clock === "stored"
      ? "only if no decision depends on a time: you declare that with `clock: \"stored\"`, and the check cannot prove it"
      : "only at the times that the bounds list. If your code compares a duration that is not among them, add it to `clock`"),
    typeof random === "object" && uses.random.size > 0 && `only for the fractions ${random.join(", ")} of \`random\``,
    random === "ids" && uses.ids.size > 0 &&
    "only if random numbers only become ids: you declare that with `random: \"ids\"`, and the check cannot prove it",
    allow.includes("variables") && "only if no decision depends on a variable: you declare that with `allow`"
  ].filter((text) => text !== false)
}

/** What a search that has come to its end still leaves open, unless the user has accepted it with `allow`. */
const doubtsOf = (given: Application, { worlds }: Exploration) =>
  [
    ...inactivityOf(given, worlds).map((one) => ({ ...one, allowance: "inactivity" } as const)),
    ...[...worlds.runner.findings.bounds].map((bound) => ({
      claim: undefined,
      cause: `a fixed bound has cut the search short: ${bound}`,
      remedy: "Let that work end after a few rounds",
      allowance: "fixed bounds"
    } as const))
  ].map((one) => ({ ...one, isAllowed: given.allow.includes(one.allowance) }))

const neverRanOf = ({ engine, types }: Application, ran: ReadonlySet<string>): ReadonlyArray<string> =>
  [...types].filter(([name]) => name !== engine?.name).flatMap(([name, { type: { declared } }]) =>
    [...declared.messages, ...declared.private ?? [], ...declared.jobs ?? []].map((Class) => `${name}.${tagOf(Class)}`)
  ).filter((name) => !ran.has(name))

const moments = { always: "Now", sometimes: "Now", atEnd: "At this end", eventually: "From now on" }

const storyOf = (
  { counterexample, worlds: { cells, runner: { application } } }: Exploration
): ReadonlyArray<string> => {
  if (counterexample === undefined) return []
  const { violations, world } = counterexample
  const view = viewOf(application, world.map((cell) => cells[cell]!))
  const isFalse = ({ name }: Claim) => violations.some((one) => one.name === name && one.reason === undefined)
  const lines = linesOf(recordsOf(counterexample))
  return [
    ...lines.length === 0 ? ["No actor has made a step yet."] : lines,
    ...application.claims.filter(isFalse).flatMap((claim) =>
      section(`${moments[claim.kind]} "${claim.name}" is false, with these values:`, readingsOf(claim, view))
    )
  ]
}

const section = (title: string, lines: ReadonlyArray<string>): ReadonlyArray<string> =>
  lines.length === 0 ? [] : ["", title, ...lines.map((line) => `  ${line}`)]

const textOf = (
  { assumptions, bounds, claims, neverRan, sampled, states, story, unexplored, verdict }: Omit<Report, "text">,
  caveats: ReadonlyArray<string>
) => {
  const shown = claims.filter((claim) => verdict !== "violated" || claim.verdict === verdict)
  const verdicts = shown.map(({ name, reason, verdict }) => `${verdict}: ${name}${reason ? `: ${reason}` : ""}`)
  const steps = story.length === 0 ? [] : ["", ...story]
  if (verdict === "violated" && story.length > 0) {
    const isReplayed = claims.every(({ name }) => name !== noRefusedCalls)
    return [...verdicts, ...steps, ...isReplayed ? ["", "The real runtime has repeated this run."] : []].join("\n")
  }
  return [
    ...sampled === undefined ? [] : [`holds for a sample of ${sampled.join(" and ")}`],
    ...verdicts,
    ...section("Limits of these verdicts:", caveats).slice(1),
    ...section("Not explored:", unexplored),
    ...steps,
    ...section(`${counted(states, "state")} within these bounds:`, bounds),
    ...section("Assumptions:", assumptions),
    ...section("Never ran:", neverRan.length === 0 ? [] : [listed(neverRan)])
  ].join("\n")
}

/** `mismatch` says why the real runtime has not repeated the counterexample. */
export const reportOf = (exploration: Exploration, mismatch?: string): Report => {
  const { counterexample, judge, search, walks, worlds, worlds: { runner: { application: given } } } = exploration
  const unexplored = [...mismatch === undefined ? [] : [mismatch], ...unexploredOf(given, exploration)]
  const isComplete = counterexample === undefined && unexplored.length === 0
  const doubts = isComplete ? doubtsOf(given, exploration) : []
  const open = doubts.filter(({ isAllowed }) => !isAllowed)
  const builtIn = [
    ...problems.filter((one) => !given.allow.includes(one)).map((one) => `no ${one}`),
    "no failed clients",
    ...counterexample?.violations[0]?.name === noRefusedCalls ? [noRefusedCalls] : [],
    ...given.claims.some(({ kind }) => kind === "atEnd") ? [eachRunEnds] : []
  ]
  const verdictOf = (name: string): Report["claims"][number] => {
    const found = mismatch === undefined ? counterexample?.violations.filter((one) => one.name === name) ?? [] : []
    const reason = found.flatMap((one) => one.reason ?? []).join("; ")
    const holds = isComplete && open.every(({ claim }) => claim !== undefined && claim !== name)
    return { name, verdict: found.length > 0 ? "violated" : holds ? "holds" : "unknown", ...reason && { reason } }
  }
  const claims = [
    ...given.claims.map((claim): Report["claims"][number] =>
      isComplete && claim.kind === "sometimes" && !judge.witnessed.has(claim)
        ? { name: claim.name, verdict: "violated", reason: "it is true in no run" }
        : verdictOf(claim.name)
    ),
    ...builtIn.map(verdictOf)
  ]
  const verdict: Verdict = claims.some((one) => one.verdict === "violated")
    ? "violated"
    : isComplete && open.length === 0
    ? "holds"
    : "unknown"
  const { uses } = worlds.runner.findings
  const sampled = [
    ...uses.clock.size > 0 ? ["times"] as const : [],
    ...uses.random.size > 0 || (given.random === "ids" && uses.ids.size > 0) ? ["random numbers"] as const : []
  ]
  const report = {
    verdict,
    ...verdict === "holds" && sampled.length > 0 && { sampled },
    ...walks && { walks },
    claims,
    story: storyOf(exploration),
    unexplored: [
      ...unexplored,
      ...open.map(({ allowance, cause, remedy }) =>
        `${cause}. ${remedy}, or accept that with \`allow: ["${allowance}"]\``
      )
    ],
    bounds: boundsOf(given, exploration),
    assumptions: assumptionsOf(given, exploration),
    neverRan: isComplete ? neverRanOf(given, worlds.runner.findings.ran) : [],
    neverWritten: isComplete ? neverWrittenIn(worlds) : [],
    states: search.states
  }
  const accepted = doubts.flatMap(({ cause, isAllowed }) => isAllowed ? cause : [])
  return { ...report, text: textOf(report, isComplete ? [...caveatsOf(given, exploration), ...accepted] : []) }
}
