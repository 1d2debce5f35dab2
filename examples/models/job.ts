// job.ts
import { ActionModel, Refinement } from "synod/lab"
import queue from "./queue.js"

interface Job {
  readonly [variable: string]: unknown
  readonly job: "new" | "accepted" | "printed"
}

const job = ActionModel.make<Job>({
  name: "job",
  initial: [{ job: "new" }],
  actions: [
    { name: "accept", reads: ["job"], step: ({ job }) => job === "new" ? [{ job: "accepted" }] : [] },
    { name: "print", reads: ["job"], step: ({ job }) => job !== "printed" ? [{ job: "printed" }] : [] }
  ],
  properties: []
})

export default Refinement.ofSystem(queue, {
  by: job,
  view: ({ history }): Job => ({ job: history.printed ? "printed" : history.accepted ? "accepted" : "new" })
})
