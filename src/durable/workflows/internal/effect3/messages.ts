/** What the keeper of a workflow's aliases stores. Like the keeper of its permits, it is an actor of the executions' type. */
import * as Schema from "effect/Schema"
import { Request } from "../../../../actor/declare/Actor.js"
import { map } from "../../../../actor/declare/DurableActor.js"

const { Int, String: Text } = Schema

/** In the id of an execution's actor, a percent sign is always followed by a digit. */
export const keeperOf = (workflow: string): string => `${workflow}/%aliases`

/** All old executions up to this row have their aliases. A restore may change the number of `partitions`. */
export const Progress = Schema.Struct({ partitions: Int, partition: Int, after: Text })
export type Progress = typeof Progress.Type

export const isComplete = ({ partition, partitions }: Progress): boolean => partition >= partitions

/** Answers with the progress of all hosts together. */
export class AddAliases extends Request("AddAliases", {
  payload: { aliases: Schema.Array(Schema.Struct({ newId: Text, oldId: Text })), progress: Progress },
  success: Progress
}) {}

/** Only a keeper has rows in it: the old execution id by the new one. */
export const collections = { aliases: map(Text, Text) }
