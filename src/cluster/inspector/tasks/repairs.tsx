/** The buttons that repair one task, and those that repair all that match the filters of the list. */
import { useRef } from "preact/hooks"
import type { Input } from "../../contract/actors/api.js"
import type { ListedTask } from "../../contract/actors/tasks.js"
import { repairedStates, taskCautions } from "../../contract/actors/taskTexts.js"
import { useInspector } from "../data/context.js"
import { ChangeButton, DialogButton } from "../parts/Change.js"
import { RepairMany, verbOf } from "../parts/RepairMany.js"
import { ActorName, Json } from "../parts/values.js"

type Request = Input<"repairTasks">
type Filters = Pick<Request, "serialKey" | "state" | "type">

const RepairTasks = (input: Request) => {
  const { api } = useInspector()
  const upTo = useRef<number | undefined>(undefined)
  return (
    <RepairMany
      action={input.action}
      noun="task"
      text={taskCautions[input.action]}
      isFinal={input.action === "cancel"}
      input={input}
      call={async (request) => {
        const page = await api.change("repairTasks", { ...input, ...request, upTo: upTo.current })
        upTo.current ??= page.upTo
        return page
      }}
    />
  )
}

/** Only the tasks of one serial key can be cancelled together. */
export const TaskRepairs = ({ filters }: { filters: Filters }) => {
  const actions = (["hurry", "retry", "cancel"] as const)
    .filter((action) => filters.state === undefined || repairedStates[action].includes(filters.state))
    .filter((action) => action !== "cancel" || filters.serialKey !== undefined)
  return (
    <div class="many">
      {actions.map((action) => (
        <DialogButton key={action} verb={`${verbOf(action)} all`} isDestructive={action === "cancel"}>
          <RepairTasks {...filters} action={action} />
        </DialogButton>
      ))}
    </div>
  )
}

export const TaskActions = ({ task }: { task: ListedTask }) => {
  const { key, nextAt, state } = task
  const subject = (
    <>
      <p>
        <ActorName type={task.type} id={task.id} task={task.task} />
      </p>
      <Json json={task.json} />
    </>
  )
  const verb = state === "Failed" ? "Retry" : "Hurry"
  return (
    <>
      {(state === "Failed" || nextAt !== null) && (
        <ChangeButton
          verb={verb}
          title={`${verb} this task?`}
          subject={subject}
          text="It runs as soon as it has a slot and its serial key."
          call={(api) => api.change("retry", { key })}
          done="The task is due now."
          needless="The task no longer waits for that."
        />
      )}
      <ChangeButton
        verb="Cancel"
        title="Cancel this task?"
        subject={subject}
        text="A running attempt is interrupted. You cannot get the task back."
        isDestructive
        call={(api) => api.change("discard", { key })}
        done="The task was cancelled."
        needless="The task was not found. Look at the list again."
      />
    </>
  )
}
