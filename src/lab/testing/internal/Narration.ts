/** Tells a run with actors in the words of its application, and folds the rest of its trace away. */
import type { Envelope } from "../../../actor/internal/remote/frames.js"
import { abridged } from "../../story/abridged.js"
import { Chronicle } from "../../story/Chronicle.js"
import { excerpt } from "../../story/excerpt.js"
import { type Mark, markOf, type NodeNote } from "../../story/marks.js"
import { pageOfScenes } from "../../story/page.js"
import { type Scene, scenesOf } from "../../story/scenes.js"
import { linesOfScenes } from "../../story/text.js"
import { counted, plain } from "../../story/values.js"
import { isOwnChannel, withoutBytes } from "./actors/frames.js"
import { observe } from "./actors/hooks.js"
import { Observer } from "./actors/Observer.js"
import type { Cargo } from "./actors/Post.js"
import type { Letter } from "./actors/Protocols.js"
import type { World } from "./Globals.js"
import { messageText } from "./messageText.js"
import { type Entry, isChange } from "./Transcript.js"

const narrations = new WeakMap<ReadonlyArray<Entry>, Narration>()

/** The most scenes of durable and of plain actors, and the most entries of the trace that follow them. */
const inText = { durable: 30, plain: 80, entries: 8 }
const inPage = { durable: 80, plain: 500, entries: 100 }

/** The most frames whose arrival it waits for. */
const maxFrames = 20_000

interface Frame {
  readonly isShown: boolean
  readonly cargo: Cargo | undefined
  readonly letter: Letter | undefined
  origin?: Mark
}

/** Whether a node is down after an entry. */
const downs: { readonly [What in Entry["what"]]?: boolean } = {
  kill: true,
  stop: true,
  fail: true,
  pause: true,
  start: false,
  resume: false
}

/** The runtime begins its log lines with its own name, or with that of its node. */
const isOfRuntime = ({ node, text }: Entry): boolean =>
  /^(durable actors:|synod:|shared log:|this node waits) /.test(text) ||
  (node !== undefined && (text.startsWith(`${node}: `) || text.startsWith(`${node}, `)))

/** Starts, elections, and what the records or the faults tell better. Any other line of the runtime may name the cause. */
const routine =
  /^synod: | (leads term|cannot serve:|is silent,|is a dead letter:|is given up:|has failed:|has crashed) /

const lineOf = ({ millis, text, who }: Entry): string =>
  plain(`[${(millis / 1_000).toFixed(3)} s] ${who}: ${text}`, 300)

export class Narration {
  readonly chronicle: Chronicle
  private readonly observer: Observer
  private readonly started = new Set<string | undefined>()
  /** The frames that matter, by the index of their entry `send`. */
  private readonly frames = new Map<number, Frame>()
  private unobserve = () => {}

  /** `here` returns the time and the running node. `internals` adds Synod's own actors, frames and turns. */
  constructor(
    private readonly trace: ReadonlyArray<Entry>,
    here: () => { readonly time: number; readonly node: string | undefined },
    private readonly options: { readonly internals: boolean }
  ) {
    this.chronicle = new Chronicle(here)
    this.observer = new Observer(this.chronicle, here, options)
    narrations.set(trace, this)
  }

  /** Returns undefined unless an actor or a protocol of the user has done something in the run of this trace. */
  static of(trace: ReadonlyArray<Entry>): Narration | undefined {
    const narration = narrations.get(trace)
    return narration?.hasSteps === true ? narration : undefined
  }

  private get hasSteps(): boolean {
    return this.chronicle.hasSteps || this.observer.hasSteps
  }

  begin(world: World): void {
    this.unobserve = observe(world, this.observer)
  }

  end(): void {
    this.unobserve()
    this.observer.conclude()
  }

  /** Called before the entry `send` of a frame is added. Returns the text of the frame. */
  carry(from: string, to: string, channel: string, frame: unknown): string {
    const { frames, observer, options, trace } = this
    const isOwn = isOwnChannel(channel, observer.channels)
    const isOfActors = channel === "actors" && typeof Reflect.get(Object(frame), "frame") === "object"
    const cargo = isOfActors ? observer.post.depart(from, to, frame as Envelope) : undefined
    const isShown = !isOwn || options.internals
    const letter = observer.protocols.depart(from, to, channel, frame)
    if (isShown || (cargo ?? letter) !== undefined) frames.set(trace.length, { isShown, cargo, letter })
    if (frames.size > maxFrames) frames.delete(frames.keys().next().value!)
    return isOwn ? withoutBytes(messageText(frame)) : messageText(frame)
  }

  /** Puts faults, frames and the application's own log lines between the steps. Called before the trace has the entry. */
  add(entry: Entry): void {
    const { text, what, who } = entry
    if (isChange(what)) this.addChange(entry)
    else if (what === "log") this.addLog(entry)
    else if (what === "send" || what === "receive" || what === "loss") this.addFrame(entry)
    else if (this.options.internals) this.addNote("outside", who, text)
  }

  private addChange({ node, text, what }: Entry): void {
    if (what === "ready") return
    const isFirstStart = what === "start" && !this.started.has(node) && !this.hasSteps
    this.started.add(node)
    if (isFirstStart) return
    const isDown = downs[what]
    const status = node === undefined || isDown === undefined ? undefined : { node: plain(node, 60), isDown }
    this.addNote("fault", what === "link" || what === "fail" ? "" : nameOf(node), text, status)
    if (node !== undefined && isDown === true && what !== "pause") this.observer.onNodeEnd(node)
  }

  private addLog(entry: Entry): void {
    const { observer } = this
    const { node, text, who } = entry
    if (isOfRuntime(entry) || observer.onLog(text)) return
    const span = observer.hasSteps ? /#\d+ (.+)/.exec(who)?.[1] : undefined
    this.addNote("outside", span ?? nameOf(node), `logs: ${text}`)
  }

  private addFrame({ node, sent, text, what }: Entry): void {
    const frame = this.frames.get(what === "send" ? this.trace.length : sent ?? -1)
    if (frame === undefined || node === undefined) return
    if (what === "loss" && frame.cargo !== undefined) this.observer.onLoss(frame.cargo)
    if (what === "loss" && frame.letter !== undefined) this.observer.protocols.onLoss(frame.letter)
    if (what === "receive" && frame.letter !== undefined) this.observer.protocols.onArrival(frame.letter)
    if (!frame.isShown) return

    const place = { lane: plain(nameOf(node)), node: plain(node, 60), role: "node" } as const
    const { origin } = frame
    const arrow = origin && { from: origin.lane, origin: origin.id, content: "", isLost: what === "loss" }
    if (what === "send") frame.origin = this.observer.note(place, `sends ${text}`, { kind: "request" }).mark
    else if (what === "loss") this.observer.note(place, `does not receive ${text}`, { kind: "drop", arrow })
    else this.observer.note(place, `receives ${text}`, { kind: "deliver", arrow })
  }

  private addNote(kind: NodeNote["kind"], who: string, text: string, status?: NodeNote["status"]): void {
    this.observer.onOther()
    this.chronicle.add({ _tag: "Note", time: 0, kind, who, text, ...status && { status } })
  }

  text(failure: string): string {
    const { omissions, scenes } = this.story(failure, inText)
    const rest = this.rest().filter(({ what }) => !isChange(what))
    const warnings = rest.filter(({ text, what }) => what === "log" && !routine.test(text))
    // the steps of plain actors and their callers show what the schedule has done
    const order = rest.filter(({ what }) => what === "stall" || (what === "cut" && this.chronicle.hasSteps))
    const shown = new Set([
      ...warnings.slice(-inText.entries / 2),
      // a race outside of the actors shows here, unless the schedule was not reduced
      ...order.filter(({ what }) => what !== "cut" || order.length <= inText.entries).slice(-inText.entries)
    ])
    const folded = rest.length - shown.size
    const hint = this.chronicle.hasSteps ? "" : " The option `internals` shows more."
    return [
      ...linesOfScenes(scenes, true),
      ...omissions,
      ...shown.size > 0 ? ["Meanwhile:"] : [],
      ...rest.filter((entry) => shown.has(entry)).map((entry) => `  ${lineOf(entry)}`),
      ...folded > 0 ? [`Folded away: ${counted(folded, "line")} on the runtime and the schedule.${hint}`] : []
    ].map((line) => `  ${line}`).join("\n")
  }

  page(title: string, failure: string): string {
    const { omissions, scenes } = this.story(failure, inPage)
    const rest = this.rest()
    const last = (rest.length > inPage.entries ? rest.filter(({ what }) => what !== "cut") : rest).slice(
      -inPage.entries
    )
    const others = rest.length > last.length
      ? [`(and ${rest.length - last.length} others, which are in \`trace\`)`]
      : []
    return pageOfScenes(scenes, { title, failure, omissions, hasTimes: true, folded: [...last.map(lineOf), ...others] })
  }

  private story(failure: string, most: typeof inText) {
    const { forgotten } = this.chronicle
    const { omissions, scenes } = this.chosen(scenesOf(this.chronicle.records()), failure, most)
    const early = forgotten > 0 ? [`The run was too long to remember ${forgotten} of its earlier events.`] : []
    return { scenes, omissions: [...omissions, ...early] }
  }

  /** Each kind of actor has its own way to shorten a story. */
  private chosen(all: ReadonlyArray<Scene>, failure: string, most: typeof inText): ReturnType<typeof abridged> {
    if (!this.chronicle.hasSteps) return { scenes: excerpt(all, failure, most.plain), omissions: [] }
    const isPlain = ({ record }: Scene) => markOf(record) !== undefined
    const durable = abridged(all.filter((scene) => !isPlain(scene)), failure, most.durable)
    if (!this.observer.hasSteps && !this.options.internals) return durable

    const places = new Map(all.map(({ record }, i) => [record, i]))
    const scenes = [...durable.scenes, ...excerpt(all.filter(isPlain), failure, most.plain)]
    return { ...durable, scenes: scenes.sort((a, b) => places.get(a.record)! - places.get(b.record)!) }
  }

  /** The log of the runtime, the faults, and the changes of the schedule that the story does not have. */
  private rest(): ReadonlyArray<Entry> {
    const { internals } = this.options
    return this.trace.filter((entry) => {
      const { what } = entry
      return what === "log"
        ? isOfRuntime(entry)
        : isChange(what) || (!internals && (what === "cut" || what === "stall"))
    })
  }
}

const nameOf = (node: string | undefined): string => node === undefined ? "the program" : `node ${node}`
