/** Lists the actors of a type by their ids, or by an index. */
import type { Overview } from "../../contract/actors/data.js"
import { useReading } from "../data/reading.js"
import { linkTo, type Params } from "../data/routes.js"
import { idText } from "../data/text.js"
import { Card, Empty, Heading } from "../parts/layout.js"
import { Pages, Table } from "../parts/tables.js"
import { ActorLink, Json } from "../parts/values.js"
import { Search } from "./Search.js"

export const ActorsView = ({ params, types }: { types: Overview["types"]; params: Params }) => {
  const type = params["type"] ?? types[0]?.name
  return (
    <>
      <Heading title="Actors" text="A search reads the store, and wakes no actor." />
      {type === undefined ? <Empty title="This node knows no types of actors" /> : (
        <Card>
          <Search types={types} type={type} params={params} />
          <Results type={type} params={params} />
        </Card>
      )}
    </>
  )
}

const Results = ({ params: { cursor, equals, from, index, prefix, to }, type }: { type: string; params: Params }) => {
  const reading = useReading(index === undefined ? "list" : "find", { type, index, equals, prefix, from, to, cursor })
  const empty = (
    <Empty title="No actors found">
      The list has only actors that have stored something.{" "}
      {index === undefined && prefix && (
        <a href={linkTo("actor", { type, id: prefix })}>Open {idText(prefix)} anyway</a>
      )}
    </Empty>
  )
  return (
    <Pages reading={reading} empty={empty}>
      {(items) => (
        <Table
          rows={items}
          keyOf={({ id }) => id}
          columns={[
            ["Actor", ({ id }) => <ActorLink type={type} id={id} />],
            ["State", ({ state }) => state === null ? <span class="quiet">–</span> : <Json json={state} />]
          ]}
        />
      )}
    </Pages>
  )
}
