/** The first frame of the backup of a whole node. */
import * as Schema from "effect/Schema"

const { Array: List, Boolean: Flag, Number: Num, String: Text } = Schema

export const Manifest = Schema.Struct({
  /** The name of the source, if its members kept the data. */
  cluster: Schema.NullOr(Text),
  /** The time of day, in milliseconds. */
  takenAt: Num,
  /** False if a survivor has given what its replicas had. */
  isOneMoment: Flag,
  /** The data that the backup does not hold. */
  omitted: List(Text),
  /** Their states follow the durable actors, in this order. */
  services: List(Schema.Struct({
    name: Text,
    kind: Schema.Literals(["memory", "disk", "locks", "local store"]),
    term: Num,
    revision: Num,
    hasFencingRevisions: Flag,
    version: Num,
    isVersionAssumed: Flag,
    schemas: Text,
    schemaHistory: List(Text)
  }))
})
export type Manifest = typeof Manifest.Type

/** What an operator must know about a backup. Each sentence begins with "the backup". */
export const warningsOf = ({ isOneMoment, omitted }: Manifest): ReadonlyArray<string> => [
  ...omitted.length === 0 ? [] : [`the backup has no data of these services and participants: ${omitted.join(", ")}`],
  ...isOneMoment ? [] : [
    "the backup has all that one member had, and may not be one moment: a write or a transaction can be in one " +
    "service, and missing in another"
  ]
]
