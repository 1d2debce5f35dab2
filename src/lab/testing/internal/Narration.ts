/** Tells a run with durable actors in the words of its application, and folds the rest of its trace away. */
import { abridged } from "../../story/abridged.js"
import type { Chronicle } from "../../story/Chronicle.js"
import { pageOfScenes } from "../../story/page.js"
import { scenesOf } from "../../story/scenes.js"
import { linesOfScenes } from "../../story/text.js"
import { counted, plain } from "../../story/values.js"
import { type Entry, isChange } from "./Transcript.js"

const narrations = new WeakMap<ReadonlyArray<Entry>, Narration>()

/** The most scenes of a text and of a page, and the most entries of the trace that follow them. */
const inText = { scenes: 30, entries: 8 }
const inPage = { scenes: 80, entries: 100 }

/** The runtime begins its log lines with its own name, or with that of its node. */
const isOfRuntime = ({ node, text }: Entry): boolean =>
  /^(durable actors:|synod:|shared log:|this node waits) /.test(text) ||
  (node !== undefined && (text.startsWith(`${node}: `) || text.startsWith(`${node}, `)))

/** Starts, elections, and what the records or the faults tell better. Any other line of the runtime may name the cause. */
const routine =
  /^synod: | (leads term|cannot serve:|is silent,|is a dead letter:|is given up:|has failed:|has crashed) /

const lineOf = ({ millis, text, what, who }: Entry): string =>
  plain(`[${(millis / 1_000).toFixed(3)} s] ${who}: ${what === "receive" ? "receives " : ""}${text}`, 300)

export class Narration {
  private readonly started = new Set<string | undefined>()

  constructor(private readonly trace: ReadonlyArray<Entry>, readonly chronicle: Chronicle) {
    narrations.set(trace, this)
  }

  /** Returns undefined unless a durable actor has done something in the run of this trace. */
  static of(trace: ReadonlyArray<Entry>): Narration | undefined {
    const narration = narrations.get(trace)
    return narration?.chronicle.hasSteps === true ? narration : undefined
  }

  /** Puts faults and the application's own log lines between the steps. */
  add(entry: Entry): void {
    const { chronicle, started } = this
    const { millis: time, node, text, what } = entry
    const who = node === undefined ? "the program" : `node ${node}`
    if (what === "log" && !isOfRuntime(entry)) {
      chronicle.add({ _tag: "Note", time, kind: "outside", who, text: `logs: ${text}` })
    }
    if (!isChange(what) || what === "ready") return
    if (what !== "start" || started.has(node) || chronicle.hasSteps) {
      chronicle.add({ _tag: "Note", time, kind: "fault", who: what === "link" || what === "fail" ? "" : who, text })
    }
    started.add(node)
  }

  text(failure: string): string {
    const { omissions, scenes } = this.story(failure, inText.scenes)
    const rest = this.rest().filter(({ what }) => !isChange(what))
    const warnings = rest.filter(({ text, what }) => what === "log" && !routine.test(text))
    const order = rest.filter(({ what }) => what !== "log")
    const shown = new Set([
      ...warnings.slice(-inText.entries / 2),
      // a race outside of the actors shows here, unless the schedule was not reduced
      ...order.filter(({ what }) => what !== "cut" || order.length <= inText.entries).slice(-inText.entries)
    ])
    const folded = rest.length - shown.size
    return [
      ...linesOfScenes(scenes, true),
      ...omissions,
      ...shown.size > 0 ? ["Meanwhile:"] : [],
      ...rest.filter((entry) => shown.has(entry)).map((entry) => `  ${lineOf(entry)}`),
      ...folded > 0 ? [`Folded away: ${counted(folded, "line")} on the runtime and the schedule.`] : []
    ].map((line) => `  ${line}`).join("\n")
  }

  page(title: string, failure: string): string {
    const { omissions, scenes } = this.story(failure, inPage.scenes)
    const rest = this.rest()
    const last = (rest.length > inPage.entries ? rest.filter(({ what }) => what !== "cut") : rest).slice(
      -inPage.entries
    )
    const others = rest.length > last.length
      ? [`(and ${rest.length - last.length} others, which are in \`trace\`)`]
      : []
    return pageOfScenes(scenes, { title, failure, omissions, hasTimes: true, folded: [...last.map(lineOf), ...others] })
  }

  private story(failure: string, most: number) {
    const { forgotten } = this.chronicle
    const { omissions, scenes } = abridged(scenesOf(this.chronicle.records()), failure, most)
    const early = forgotten > 0 ? [`The run was too long to remember ${forgotten} of its earlier events.`] : []
    return { scenes, omissions: [...omissions, ...early] }
  }

  /** The log of the runtime, the faults, the changes of the schedule, and the deliveries to local actors. */
  private rest(): ReadonlyArray<Entry> {
    return this.trace.filter((entry) => {
      const { node, what } = entry
      return what === "log"
        ? isOfRuntime(entry)
        : isChange(what) || what === "cut" || what === "stall" || (what === "receive" && node === undefined)
    })
  }
}
