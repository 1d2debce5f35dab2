/** Recognizes the actors of `DurableActor.cron` by their stored names, which also works at a host that lacks their type. */
import { shellWord } from "../../../../cluster/input/shellWord.js"
import type { Manifest, ReminderRow } from "../rows/records.js"
import { actorKey, partitionOf } from "../rows/rowKeys.js"
import { partOf } from "../schemas/manifests.js"
import type { Subject } from "../step/Subject.js"

/** The id of the only actor of a task. */
export const cronId = "cron"

export const dueTagOf = (task: string): string => `${task}.Due`

export const waitingTagOf = (task: string): string => `${task}.Waiting`

/** Returns the partitions of the cron tasks among the types of a release. */
export const cronPartitionsOf = (manifests: ReadonlyArray<Manifest>, partitions: number): ReadonlyArray<number> =>
  manifests
    .filter(({ parts, type }) =>
      [dueTagOf(type), waitingTagOf(type)].every((tag) => parts.some(([name]) => name === partOf("message", tag)))
    )
    .map(({ type }) => partitionOf(actorKey(type, cronId), partitions))

export const isCronTask = ({ id, type }: Pick<Subject, "id" | "type">): boolean =>
  id === cronId && type.has("message", dueTagOf(type.name))

/** Whether a reminder is the schedule of a task that this host lacks. */
export const isOfAbsentTask = ({ epoch }: Subject, { id, message, type }: ReminderRow): boolean =>
  id === cronId && message?.tag === dueTagOf(type) && !epoch.env.types.has(type)

export const warnOfAbsentTask = ({ epoch: { env: { store, tasks } }, type: { name } }: Subject): void =>
  tasks.warn(
    `absent task ${name}`,
    `the cron task ${
      JSON.stringify(name)
    } is due, and ${store.node} does not have it. If you have removed it for good, ` +
      `run: synod actors purge ${shellWord(name)} ${cronId} --yes`
  )
