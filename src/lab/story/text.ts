/** Tells records as numbered lines. */
import type { JournalRecord } from "../../durable/actors/internal/journal/Journal.js"
import { type Scene, scenesOf } from "./scenes.js"

export { show } from "./values.js"

const width = 110

/** With `times`, each step begins with its time in seconds. */
export const linesOf = (
  records: ReadonlyArray<JournalRecord>,
  options: { readonly times?: boolean } = {}
): ReadonlyArray<string> => linesOfScenes(scenesOf(records), options.times === true)

export const timeOf = ({ record }: Scene): string => `${(record.time / 1_000).toFixed(3)} s`

export const linesOfScenes = (scenes: ReadonlyArray<Scene>, hasTimes: boolean): ReadonlyArray<string> =>
  scenes.flatMap((scene, i) => {
    const number = `${String(i + 1).padStart(String(scenes.length).length)}. `
    return [
      `${number}${hasTimes ? `[${timeOf(scene)}] ` : ""}${`${scene.who} ${scene.text}`.trim()}`,
      ...joined(scene.details, width).map((line) => " ".repeat(number.length + 2) + line)
    ]
  })

/** Puts short details on one line. */
export const joined = (details: ReadonlyArray<string>, columns: number): ReadonlyArray<string> => {
  const lines: Array<string> = []
  for (const detail of details) {
    lines.push(
      lines.length > 0 && lines.at(-1)!.length + detail.length < columns ? `${lines.pop()}; ${detail}` : detail
    )
  }
  return lines
}
