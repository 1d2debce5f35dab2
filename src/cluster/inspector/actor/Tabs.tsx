/** The lists of an actor, each with its length. */
import type { VNode } from "preact"
import type { Description } from "../../contract/actors/data.js"
import { linkTo, type Params } from "../data/routes.js"
import { number } from "../data/text.js"
import { DeadLetters } from "../DeadLetters.js"
import { Card, Empty } from "../parts/layout.js"
import { TransactionTable } from "../TransactionTable.js"
import { Collection, Events, Jobs, Mailbox, Reminders, Sends, Steps } from "./lists.js"

interface Tab {
  readonly name: string
  readonly title: string
  /** Undefined if the owner has not answered. */
  readonly count: number | undefined
  readonly hasMore?: boolean
  readonly body: VNode
}

const lengthOf = (
  ...lists: ReadonlyArray<{ readonly items: ReadonlyArray<unknown>; readonly isComplete: boolean }>
) => ({
  count: lists.flatMap(({ items }) => items).length,
  hasMore: lists.some(({ isComplete }) => !isComplete)
})

const tabsOf = (actor: Description, cursor: string | undefined): ReadonlyArray<Tab> => {
  const { activity, collections, deadLetters, events, id, incoming, jobs, reminders, sends, type } = actor
  const transactions = activity?.transactions ?? []
  return [
    { name: "steps", title: "Recent steps", count: activity?.recentSteps.length, body: <Steps {...actor} /> },
    { name: "mailbox", title: "Mailbox", count: activity?.mailbox.length, body: <Mailbox {...actor} /> },
    { name: "sends", title: "Sends", ...lengthOf(sends, incoming), body: <Sends {...actor} /> },
    {
      name: "transactions",
      title: "Transactions",
      count: activity === null ? undefined : transactions.length,
      body: <TransactionTable rows={transactions} />
    },
    { name: "jobs", title: "Jobs", ...lengthOf(jobs), body: <Jobs {...actor} /> },
    { name: "reminders", title: "Reminders", ...lengthOf(reminders), body: <Reminders {...actor} /> },
    { name: "events", title: "Events", ...lengthOf(events), body: <Events {...actor} /> },
    {
      name: "dead-letters",
      title: "Dead letters",
      ...lengthOf(deadLetters),
      body: <DeadLetters letters={deadLetters.items} />
    },
    ...collections.map(({ name, size }) => ({
      name: `rows.${name}`,
      title: name,
      count: size,
      body: <Collection type={type} id={id} collection={name} cursor={cursor} />
    }))
  ]
}

export const Tabs = ({ actor, params }: { actor: Description; params: Params }) => {
  const tabs = tabsOf(actor, params["cursor"])
  const open = tabs.find(({ name }) => name === params["tab"]) ?? tabs[0]!
  return (
    <Card>
      <nav class="tabs" aria-label="Parts of the actor">
        {tabs.map(({ count = 0, hasMore, name, title }) => (
          <a href={linkTo("actor", { type: actor.type, id: actor.id, tab: name })} aria-current={name === open.name}>
            {title} {(count > 0 || hasMore) && <span class="count">{number(count)}{hasMore && "+"}</span>}
          </a>
        ))}
      </nav>
      {open.count === undefined
        ? <Empty title="The owner has not answered" />
        : open.count === 0
        ? (
          <Empty
            title={open.hasMore && actor.isStored === null
              ? "The store has not answered"
              : `${open.title}: nothing to show`}
          />
        )
        : open.body}
      {open.hasMore && <footer class="quiet">The actor may have more than this list shows.</footer>}
    </Card>
  )
}
