/** Recognizes the actors of `DurableActor.cron` by their stored names, which also works at a host that lacks their type. */
import { printedCommand } from "../../../../cluster/input/printedCommand.js"
import { cronId, dueTagOf } from "../hosts/CronHosts.js"
import type { ReminderRow } from "../rows/records.js"
import { isOfTask } from "../schemas/manifests.js"
import type { Subject } from "../step/Subject.js"

export const isCronTask = ({ id, type }: Pick<Subject, "id" | "type">): boolean =>
  id === cronId && type.has("message", dueTagOf(type.name))

/** A cron task reports its missed times itself, and a shard of tasks only polls. A model check has no outages to report. */
export const reportsMissed = (actor: Subject, row: ReminderRow): boolean =>
  actor.epoch.env.tasks.mode.outside(row.skipsMissed !== true) === true && !isCronTask(actor) &&
  !isOfTask(actor.type.manifest)

/** Whether a reminder is the schedule of a task that this host lacks. */
export const isOfAbsentTask = ({ epoch }: Subject, { id, message, type }: ReminderRow): boolean =>
  id === cronId && message?.tag === dueTagOf(type) && !epoch.env.types.has(type)

export const warnOfAbsentTask = ({ epoch: { env: { store, tasks } }, type: { name } }: Subject): void =>
  tasks.warn(
    `absent task ${name}`,
    `the cron task ${
      JSON.stringify(name)
    } is due, and ${store.node} does not have it. If you have removed it for good, ` +
      `run: ${printedCommand("synod actors purge", [name, cronId], { yes: true })}`
  )
