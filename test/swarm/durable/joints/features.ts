/** The rows of the table of laws. A new feature is a file in the folder `features`, and a line here. */
import type { Feature } from "./Feature.js"
import { collections } from "./features/collections.js"
import { deploys } from "./features/deploys.js"
import { events } from "./features/events.js"
import { fences } from "./features/fences.js"
import { indexes } from "./features/indexes.js"
import { jobs } from "./features/jobs.js"
import { keys } from "./features/keys.js"
import { order } from "./features/order.js"
import { quarantine } from "./features/quarantine.js"
import { reminders } from "./features/reminders.js"
import { sends } from "./features/sends.js"
import { state } from "./features/state.js"
import { transactions } from "./features/transactions.js"
import { workflows } from "./features/workflows.js"

export const features: ReadonlyArray<Feature> = [
  state,
  keys,
  sends,
  order,
  reminders,
  jobs,
  events,
  collections,
  indexes,
  quarantine,
  deploys,
  transactions,
  fences,
  workflows
]
