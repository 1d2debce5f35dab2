/** What the handlers, the jobs and the clients of the well-behaved actors share. */
import type { Calls } from "./Calls.js"
import type { History } from "./History.js"
import type { Types } from "./messages.js"
import type { Cell, Script } from "./Script.js"
import type { Stubborn } from "./Stubborn.js"

export interface Parts {
  readonly script: Script
  readonly history: History
  readonly types: Types
  readonly calls: Calls
  readonly stubborn: Stubborn
  readonly onStep: (node: string) => void
  /** Called by each handler and each attempt of a job. */
  readonly onBegin: (node: string, cell: Cell) => void
}
