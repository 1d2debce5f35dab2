/** What starts threads and connects them. A simulation replaces it. */
import * as Context from "effect/Context"
import { MessageChannel, type MessagePort, Worker } from "node:worker_threads"
import { type Assignment, assignmentKey } from "./control.js"
import { entryOf } from "./entry.js"

export type ThreadHandle = Pick<Worker, "on" | "once" | "postMessage" | "terminate">

export interface Platform {
  readonly channel: () => { readonly port1: MessagePort; readonly port2: MessagePort }
  readonly start: (assignment: Assignment) => ThreadHandle
}

export const ThreadPlatform = Context.Reference("synod/internal/ThreadPlatform", {
  defaultValue: (): Platform => ({
    channel: () => new MessageChannel(),
    start: (assignment) =>
      new Worker(entryOf(assignment.module), {
        workerData: { [assignmentKey]: assignment },
        transferList: [assignment.port]
      })
  })
})
