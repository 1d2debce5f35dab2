/** Reads the lists and the counts of tasks. A filter can leave many pages empty, so one reading follows the cursors. */
import type { Input } from "../../contract/actors/api.js"
import type { TaskCount, TaskPage } from "../../contract/actors/tasks.js"
import { joinCounts } from "../../contract/actors/taskTexts.js"
import type { Api } from "../data/api.js"
import { useInspector } from "../data/context.js"
import { type Reading, useRepeated } from "../data/reading.js"

const pageSize = 50

export const useTasks = (query: Input<"tasks">): Reading<TaskPage> =>
  useFollowed(query, async (api, signal) => {
    let page = await api.read("tasks", { ...query, limit: pageSize }, signal)
    while (page.cursor !== null && page.items.length < pageSize) {
      const next = await api.read(
        "tasks",
        { ...query, cursor: page.cursor, limit: pageSize - page.items.length },
        signal
      )
      page = { items: [...page.items, ...next.items], cursor: next.cursor }
    }
    return page
  })

export const useCounts = (query: Input<"taskCounts">): Reading<ReadonlyArray<TaskCount>> =>
  useFollowed(query, async (api, signal) => {
    let sums: ReadonlyArray<TaskCount> = []
    let cursor: string | undefined
    do {
      const page = await api.read("taskCounts", { ...query, cursor }, signal)
      sums = joinCounts([...sums, ...page.items])
      cursor = page.cursor ?? undefined
    } while (cursor !== undefined)
    return sums
  })

/** The pause after a reading grows with its duration, so an open tab does not keep a shard scanned. */
const pauseAfter = (millis: number): number => Math.max(5_000, 20 * millis)

const useFollowed = <A>(query: object, read: (api: Api, signal: AbortSignal) => Promise<A>): Reading<A> => {
  const inspector = useInspector()
  return useRepeated(inspector, JSON.stringify(query), (signal) => read(inspector.api, signal), pauseAfter)
}
