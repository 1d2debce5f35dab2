/** Shortens a story of plain actors, and marks each gap. */
import { markOf, statusOf } from "./marks.js"
import type { Scene } from "./scenes.js"
import { counted } from "./values.js"

type Scenes = ReadonlyArray<Scene>

/** The longest sequence of scenes that counts as a repetition. A poll through a second actor has five. */
const maxPeriod = 8

/** The number of scenes that are kept before and after a fault or a crash. */
const context = 4

/**
 * Keeps about `most` scenes: the crashes and losses, the surroundings of these and of faults, the actors that the failure
 * names, and the end. Plain actors depend on each other too much to tell each one apart. As many faults come on top, so
 * that their consequences cannot displace them. Those that stop or start a node go first.
 */
export const excerpt = (whole: Scenes, failure: string, most: number): Scenes => {
  const scenes = withoutRepetitions(whole)
  if (scenes.length <= most) return scenes
  const kept = new Set<number>()
  const keep = (indices: ReadonlyArray<number>, limit: number): void => {
    for (const index of indices) if (kept.size < limit && scenes[index] !== undefined) kept.add(index)
  }
  const around = (index: number) => Array.from({ length: 2 * context + 1 }, (_, i) => index - context + i)
  const latestFirst = [...scenes.keys()].toReversed()
  const where = (test: (scene: Scene) => boolean) => latestFirst.filter((i) => test(scenes[i]!))
  const faults = [...new Set([...where(({ record }) => statusOf(record) !== undefined), ...where(isFault)])].slice(
    0,
    most
  )
  const crashes = where(({ record }) => markOf(record)?.kind === "crash")
  const unusual = where(({ isUnusual }) => isUnusual)

  keep(where((scene) => isCrashOf(failure, scene)).slice(-1).flatMap(around), most)
  keep(latestFirst, 0.4 * most)
  keep([...crashes, ...unusual], 0.6 * most)
  keep(where((scene) => isNamedIn(failure, scene)), 0.8 * most)
  keep([...crashes, ...faults, ...unusual].flatMap(around), most)
  keep(latestFirst, most)
  keep(faults, Infinity)

  const told: Array<Scene> = []
  let next = 0
  for (const index of [...kept].sort((a, b) => a - b)) {
    if (index > next) told.push(gapOf(scenes.slice(next, index)))
    told.push(scenes[index]!)
    next = index + 1
  }
  return told
}

/** Whether an actor crashes in this scene with the error that fails the test. */
export const isCrashOf = (failure: string, { record }: Scene): boolean => {
  const error = markOf(record)?.error
  return error !== undefined && error !== "" && failure.includes(error)
}

const isFault = ({ record }: Scene): boolean => record._tag === "Note" && record.kind === "fault"

const isNamedIn = (failure: string, { record }: Scene): boolean => {
  const mark = markOf(record)
  if (mark?.role !== "actor") return false
  const name = mark.node === undefined ? mark.lane : mark.lane.slice(0, -` on ${mark.node}`.length)
  return new RegExp(`(?<![\\w-])${name.replace(/[$()*+.?[\\\]^{|}]/g, "\\$&")}(?![\\w-])`).test(failure)
}

/** Of a sequence of scenes that comes four times or more in a row, it keeps the first and the last time. */
const withoutRepetitions = (scenes: Scenes): Scenes => {
  const words = scenes.map(({ details, text, who }) => [who, text, ...details].join("\n"))
  const timesAt = (start: number, period: number): number => {
    let end = start + period
    while (end < words.length && words[end] === words[end - period]) end++
    return Math.floor((end - start) / period)
  }
  const periods = Array.from({ length: maxPeriod }, (_, i) => i + 1)
  const told: Array<Scene> = []
  for (let i = 0; i < scenes.length;) {
    const period = periods.find((one) => timesAt(i, one) >= 4)
    if (period === undefined) {
      told.push(scenes[i++]!)
      continue
    }
    const times = timesAt(i, period)
    const what = period === 1 ? "this step comes" : `these ${period} steps come`
    for (const scene of scenes.slice(i, i + period)) told.push(scene)
    told.push(remark(scenes[i + period]!, `(${what} ${times - 2} more times)`))
    i += (times - 1) * period
  }
  return told
}

const gapOf = (left: Scenes): Scene => {
  const faults = left.filter(isFault).length
  const among = faults > 0 ? `, with ${counted(faults, "fault")}` : ""
  return remark(left[0]!, `(${counted(left.length, "step")} left out${among})`)
}

/** A line that stands for omitted scenes. It has the record of the first, and so its place and time. */
const remark = ({ record }: Scene, text: string): Scene => ({
  record,
  who: "",
  text,
  details: [],
  isUnusual: false,
  isRemark: true
})
