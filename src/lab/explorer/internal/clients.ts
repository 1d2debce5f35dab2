/** Shows the history that `ClientHistory` records: as a list of operations, and as a verdict on the requests of a run. */
import type { Vocabulary } from "../../../core/Protocol.js"
import { fromEvents, MalformedHistory } from "../../consistency/History.js"
import type { ClientHistory } from "../../model/ClientHistory.js"
import { clientOf, historyOf, isClientHistory, isJudging } from "../../model/ClientHistory.js"
import type { System, SystemModel } from "../../model/SystemModel.js"
import { fromHistory } from "../Operations.js"
import type { Operation } from "../Trace.js"
import { clientName } from "./witness.js"

/** Returns the operations in the order of their calls, or the events if they form none. */
export const operationList = ({ events }: ClientHistory<unknown, unknown>): ReadonlyArray<unknown> => {
  const history = fromEvents(events)
  if (history instanceof MalformedHistory) return events
  return history.operations.map((operation) => ({
    client: clientOf(operation.process),
    input: operation.input,
    ...operation.outcome === "ok" ? { output: operation.output } : { outcome: operation.outcome }
  }))
}

/** Adds to the requests of a run the order that explains them, and marks the one that no order explains. */
export const judged = <P extends Vocabulary, H>(
  { properties }: SystemModel<P, H>,
  states: ReadonlyArray<System<P, H>>,
  requests: ReadonlyArray<Operation>
): ReadonlyArray<Operation> => {
  const claim = properties.find(isJudging)
  const stories = states.map(({ history }): unknown => history)
  if (claim === undefined || requests.length === 0 || !stories.every(isClientHistory)) return requests

  // the history leaves out requests without an input, and may reorder those of different clients
  const recorded = requests.filter(({ invoked }) =>
    stories[invoked]!.events.length > stories[invoked - 1]!.events.length
  )
  const byClient = Map.groupBy(recorded, ({ client }) => client)
  const history = historyOf(stories.at(-1)!)
  const byCall = new Map(
    history.operations.map(({ call, process }) => [call, byClient.get(clientName(clientOf(process)))?.shift()])
  )

  const found = fromHistory(history, (position) => byCall.get(position)?.invoked ?? 0, claim.judge(states.at(-1)!))
  const verdicts = new Map(history.operations.map(({ call, id }) => [byCall.get(call), found[id]!]))
  return requests.map((request) => {
    const { isViolation = false, order, point } = verdicts.get(request) ?? {}
    return { ...request, isViolation, order, point }
  })
}
