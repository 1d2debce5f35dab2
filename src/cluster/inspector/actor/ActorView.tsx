/** One actor: what it does, what it holds, and what waits for it. */
import type { Description, Overview } from "../../contract/actors/data.js"
import * as changes from "../changes.js"
import { useReading } from "../data/reading.js"
import type { Params } from "../data/routes.js"
import { ChangeButton, DialogButton } from "../parts/Change.js"
import { Badge, Card, Empty, Heading, Loaded } from "../parts/layout.js"
import { ActorName, Json } from "../parts/values.js"
import { EditState, SendMessage } from "./editors.js"
import { Problems } from "./Problems.js"
import { Tabs } from "./Tabs.js"

const tones = { asleep: "neutral", loading: "busy", idle: "good", running: "busy", waiting: "warn" } as const

export const ActorView = ({ params, types }: { types: Overview["types"]; params: Params }) => {
  const { id = "", type = "" } = params
  return (
    <Loaded reading={useReading("describe", { type, id }, 2_000)}>
      {(actor) => (
        <>
          <Summary actor={actor} declared={types.find(({ name }) => name === type)} />
          <Problems actor={actor} />
          <div class="actor-parts">
            <State actor={actor} />
            <Tabs actor={actor} params={params} />
          </div>
        </>
      )}
    </Loaded>
  )
}

const Summary = ({ actor, declared }: { actor: Description; declared: Overview["types"][number] | undefined }) => {
  const { activity, id, isPaused, owner, partition, type } = actor
  const text = (
    <>
      <Badge tone={activity ? tones[activity.status] : "bad"}>{activity?.status ?? "no report"}</Badge>
      {activity !== null && activity.troubles.length > 0 && <Badge tone="bad">stuck</Badge>}
      {isPaused && <Badge tone="warn">paused</Badge>}
      Partition {partition} · {owner === null ? "no owner" : `host ${owner}`}
    </>
  )
  return (
    <Heading title={<ActorName type={type} id={id} />} text={text}>
      <DialogButton verb="Send a message">
        <SendMessage type={type} id={id} messages={declared?.messages ?? []} fields={declared?.fields ?? []} />
      </DialogButton>
      <ChangeButton {...isPaused ? changes.resume(actor) : changes.pause(actor)} />
      <ChangeButton {...changes.purge(actor)} />
    </Heading>
  )
}

const State = ({ actor }: { actor: Description }) => (
  <Card
    title="State"
    aside={
      <DialogButton verb="Edit">
        <EditState actor={actor} />
      </DialogButton>
    }
  >
    {actor.state !== null
      ? <Json json={actor.state} isIndented />
      : actor.problems.length > 0
      ? <Empty title="No state to show" />
      : <Empty title="No stored state">The actor begins with its initial state.</Empty>}
  </Card>
)
