/** Repairs all that match the filters of a list: it shows a preview, asks, and then goes through the pages at a rate. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import process from "node:process"
import { createInterface } from "node:readline"
import { defaultRate, type Group, RepairPass, type Tally } from "../../../cluster/contract/actors/RepairPass.js"
import type { RepairItem, RepairPage } from "../../../cluster/contract/actors/repairs.js"
import { participles } from "../../../cluster/contract/actors/repairTexts.js"
import * as Microtask from "../../../fibers/Microtask.js"
import { BadInput, CheckFailed, Undecided } from "../../Errors.js"
import * as Output from "../../Output.js"
import * as Options from "../arguments/inputs.js"
import { decimal } from "../arguments/options.js"
import { zonedTimeIn } from "../arguments/times.js"
import { flag } from "./action.js"
import type { Problem } from "./connection.js"
import { report } from "./report.js"
import { word } from "./text.js"

export const yes = flag("yes", "with filters: do not ask after the preview")

export const rate = decimal("rate", { min: 0.01, max: 10_000 }).pipe(
  Options.withDefault(defaultRate),
  Options.withDescription(`with filters: at most this many in a second; defaults to ${defaultRate}`)
)

/** It takes no age, which would mean a later time at each repetition of the command. */
export const again = Options.text("again").pipe(
  Options.withValue("time"),
  Options.parse((text) => {
    const millis = zonedTimeIn(text)
    return millis === undefined
      ? Options.refuse(`--again is a time with its zone, such as 2027-01-31T09:00Z; got ${JSON.stringify(text)}`)
      : Result.succeed(millis)
  }),
  Options.withDefault(undefined),
  Options.withDescription("with filters: also those that got this repair and had failed again by this time")
)

/** Reads either the name of what a command repairs, or filters. Without both, the name is missing. */
export const nameOrFilters = <Name, Filters extends object>(
  name: Options.Input<Name>,
  filters: Options.Input<Filters>
): Options.Input<{ readonly name: Name } | { readonly filters: Filters }> =>
  Options.all({ name: Options.withDefault(undefined)(name), filters }).pipe(
    Options.parse((given): Result.Result<{ name: Name } | { filters: Filters }, Options.Problem> => {
      const isFiltered = Object.values(given.filters).some((value) => value !== undefined)
      if (given.name !== undefined) {
        return isFiltered
          ? Options.refuse("give a name or filters, and not both")
          : Result.succeed({ name: given.name })
      }
      return isFiltered
        ? Result.succeed({ filters: given.filters })
        : Options.refuse(`${name.described[0]!.name} is missing. For many, give filters such as --cause`)
    })
  )

export interface Manner {
  readonly json: boolean
  readonly yes: boolean
  readonly rate: number
  readonly force?: boolean
  readonly revision?: string | undefined
}

interface Many {
  readonly action: keyof typeof participles
  readonly noun: "dead letter" | "execution" | "task"
  /** What the operator must know before the question. */
  readonly caution?: string | undefined
  readonly call: (request: RepairPass["request"]) => Effect.Effect<RepairPage, Problem>
}

type Items = RepairPage["items"]

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`

const nameOf = ({ name, type }: Pick<RepairItem, "name" | "type">): string => `${word(type)} ${word(name)}`

const groupLines = (title: string, groups: ReadonlyArray<Group>): ReadonlyArray<string> =>
  groups.length === 0 ? [] : [
    title,
    ...groups.flatMap(({ count, examples, text }) => [
      `${String(count).padStart(6)}  ${text}`,
      `        such as ${examples.map(nameOf).join(", ")}`
    ]),
    ""
  ]

const againLines = ({ needAgain }: Tally, { action }: Many, time: number): ReadonlyArray<string> =>
  needAgain === 0 ? [] : [
    `To also ${action} the ${needAgain} that have failed again, add --again ${new Date(time).toJSON()}`
  ]

const previewLines = (tally: Tally, many: Many, time: number): ReadonlyArray<string> => [
  ...groupLines("Causes", tally.causes),
  ...groupLines("Restarts", tally.plans),
  ...groupLines("Skipped", tally.reasons),
  ...againLines(tally, many, time),
  ...many.caution === undefined || tally.ready === 0 ? [] : [many.caution],
  `${counted(tally.ready, many.noun)} would be ${participles[many.action]}, and ${tally.skipped} skipped.`
]

const run = Effect.fnUntraced(function*(pass: RepairPass, { call }: Many, onPage: (items: Items) => void) {
  while (!pass.isDone) {
    const began = performance.now()
    const page = yield* call(pass.request)
    const { items, pause } = yield* Effect.try({
      try: () => pass.take(page, performance.now() - began),
      catch: (error) => new CheckFailed({ message: (error as RangeError).message })
    })
    onPage(items)
    yield* Effect.sleep(pause)
  }
  return pass.tally
})

/** The end of the input, and Ctrl-C, mean no. */
const ask = (question: string): Effect.Effect<boolean> =>
  Microtask.callback((resume) => {
    const terminal = createInterface({ input: process.stdin, output: process.stderr })
    let isYes = false
    terminal.once("close", () => resume(Effect.succeed(isYes)))
    terminal.question(`${question} [y/N] `, (answer) => {
      isYes = /^y(es)?$/i.test(answer.trim())
      terminal.close()
    })
    return Effect.sync(() => terminal.close())
  })

const confirm = Effect.fnUntraced(function*({ action, noun }: Many, count: number) {
  if (!process.stdin.isTTY || !process.stderr.isTTY) {
    return yield* new BadInput({
      message: "nothing has changed: there is no terminal to ask, so confirm it with --yes"
    })
  }
  const isConfirmed = yield* ask(`Do you want to ${action} ${counted(count, noun)}?`)
  if (!isConfirmed) return yield* new CheckFailed({ message: "nothing has changed" })
})

const withAdvice = (problem: Problem): Problem => {
  const message = `${problem.message}. Repeat the command to go on: it repairs nothing twice`
  return problem._tag === "Undecided" ? new Undecided({ message }) : new CheckFailed({ message })
}

const skippedProblem = ({ skipped }: Tally, { noun }: Many) =>
  new CheckFailed({ message: `${counted(skipped, noun)} skipped` })

/** It fails if it has left out any, so that a script notices them. */
export const repairMany = Effect.fnUntraced(function*(manner: Manner, many: Many) {
  const { json } = manner
  const done = participles[many.action]
  if (manner.force === true || manner.revision !== undefined) {
    const option = manner.force === true ? "--force" : "--revision"
    return yield* new BadInput({ message: `${option} is for one ${many.noun} that you name, and not for filters` })
  }

  const line = Output.status()
  const preview = new RepairPass()
  const shown = yield* Effect.ensuring(
    run(preview, many, () => line.show(`preview: ${preview.tally.ready + preview.tally.skipped} examined`)),
    Effect.sync(line.done)
  )
  const time = preview.previewedAt! // the first page has set it
  report(json, { preview: shown, time }, previewLines(shown, many, time))
  if (shown.ready + shown.skipped === 0) return
  if (shown.ready === 0 && !json) return yield* skippedProblem(shown, many)
  if (shown.ready > 0 && !manner.yes) yield* confirm(many, shown.ready)

  // if none is ready, nobody was asked, so a second preview gives the JSON of the skipped ones
  const pass = new RepairPass(shown.ready > 0 ? manner.rate : undefined, preview)
  const onPage = (items: Items): void => {
    for (const item of items) {
      const { detail, key, outcome } = item
      const isLeft = outcome === "skipped" || outcome === "unknown"
      report(json, item, isLeft ? [`${outcome} ${nameOf(item)} (${word(key)}): ${detail}`] : [])
    }
    if (items.some(({ outcome }) => outcome === "repaired")) {
      Output.printNote(`${pass.tally.repaired} of ${shown.ready} ${done}`)
    }
  }
  const tally = yield* Effect.mapError(run(pass, many, onPage), withAdvice)
  const { needAgain, repaired, skipped, unknown } = tally
  report(json, { summary: { repaired, skipped, unknown, needAgain }, time }, [
    `${counted(repaired, many.noun)} ${done}, and ${skipped} skipped.`,
    ...againLines(tally, many, time)
  ])
  if (unknown > 0) return yield* withAdvice(new Undecided({ message: `${unknown} may or may not have been ${done}` }))
  if (skipped > 0) return yield* skippedProblem(tally, many)
})
