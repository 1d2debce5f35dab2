/** The records and the locks of open transactions. Rows with the same id belong to one transaction. */
import type { OpenTransaction } from "../contract/actors/data.js"
import { duration, number } from "./data/text.js"
import { Badge } from "./parts/layout.js"
import { Table } from "./parts/tables.js"
import { ActorLink, Cause } from "./parts/values.js"

export const TransactionTable = ({ rows }: { rows: ReadonlyArray<OpenTransaction> }) => (
  <Table
    rows={rows}
    columns={[
      ["Transaction", ({ id }) => id === null ? <span class="quiet">between attempts</span> : <code>{id}</code>],
      ["Role", ({ role }) => <Badge tone={role === "lock" ? "warn" : "neutral"}>{role}</Badge>, "tight"],
      ["Actor", ({ actor }) => actor && <ActorLink {...actor} />],
      ["Detail", ({ description }) => <Cause text={description} />],
      ["Waiting", ({ role, waiting }) => role === "lock" && number(waiting), "number"],
      ["For", ({ seconds }) => duration(seconds), "number"]
    ]}
  />
)
