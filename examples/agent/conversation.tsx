/** The lines of a room: the pages of its history, its latest lines, and the agent's turn among them. */
import { type CSSProperties, type ReactNode, useState } from "react"
import { useView } from "synod/react"
import { useSession } from "./session.tsx"
import type { Chat, Email, Line } from "./shared.ts"
import { Decide, Erase, History, limits, mayErase, pageOf, Rooms, Say } from "./shared.ts"

export const Conversation = ({ chat }: { chat: Chat }) => {
  const [oldestPage, setOldestPage] = useState(Infinity)
  const { lines, next } = chat
  if (lines[0] === undefined) return <Welcome />

  // the pages reach up to the first of the latest lines, which moves on as people post
  const first = lines[0].number
  const newestPage = pageOf(first - 1)
  const pages = Array.from({ length: newestPage + 1 - oldestPage }, (_, at) => oldestPage + at)
  const hasEarlier = first > 0 && oldestPage > 0
  const showEarlier = () => setOldestPage(Math.max(0, Math.min(oldestPage - 1, pageOf(first - limits.page))))
  const show = (line: Line) => <Finished key={line.number} chat={chat} line={line} />

  return (
    <main>
      <div id="lines" role="log">
        {hasEarlier && <button id="earlier" onClick={showEarlier}>Show earlier messages</button>}
        {pages.map((page) => <Page key={page} page={page} before={first} show={show} />)}
        {[
          ...lines.filter(({ number }) => number < next).map(show),
          <Present key="turn" chat={chat} />,
          ...lines.filter(({ number }) => number > next).map(show)
        ]}
      </div>
    </main>
  )
}

/** A page is watched, so that an erased line disappears there too. */
const Page = ({ before, page, show }: { before: number; page: number; show: (line: Line) => ReactNode }) => {
  const { client, room } = useSession()
  const { view: lines = [] } = useView(client, Rooms, room, new History({ page }))
  return lines.filter(({ number }) => number < before).map(show)
}

const Welcome = () => {
  const { send } = useSession()
  return (
    <main>
      <section id="welcome">
        <span className="agent">
          <span className="avatar" />
        </span>
        <h2>One agent for the whole room</h2>
        <p>All members see each word as it is written. Invite a name, and take it in a second tab.</p>
        {["Tell us a story", "Email the team about lunch"].map((text) => (
          <button
            key={text}
            onClick={() => send(new Say({ text }))}
          >
            {text}
          </button>
        ))}
      </section>
    </main>
  )
}

const notes = {
  complete: "",
  stopped: "Stopped",
  cut: "The answer was cut short.",
  failed: "The model keeps failing. Please try again later.",
  sent: "Sent. Approved by",
  denied: "Not sent. Denied by",
  unconfirmed: "It may not have been sent. Approved by"
}

const Finished = ({ chat, line }: { chat: Chat; line: Line }) => {
  const { me, send } = useSession()
  const id = `line-${line.number}`
  if (line._tag === "Erased") return <article id={id} className="erased">This message was erased.</article>

  const erase = mayErase(chat, me, line) && (
    <button
      className="erase"
      onClick={() => send(new Erase({ line: line.number }))}
    >
      Erase
    </button>
  )
  if (line._tag === "Answer") {
    return <Answer id={id} status={line.end} text={line.text} note={notes[line.end]} erase={erase} />
  }
  if (line._tag === "Email") {
    const { call, outcome, user } = line
    return <Card id={id} status={outcome} email={call.email} erase={erase}>{notes[outcome]} {user}</Card>
  }
  return (
    <article id={id} className={line.user === me ? "post own" : "post"}>
      <Avatar user={line.user} />
      <div>
        <h3>{line.user}</h3>
        {erase}
        <p className="text">{line.text}</p>
      </div>
    </article>
  )
}

const Present = ({ chat: { next, turn } }: { chat: Chat }) => {
  const { send } = useSession()
  const id = `line-${next}`
  if (turn._tag === "Idle") return null
  if (turn._tag === "Writing") return <Answer id={id} status="writing" text={turn.text} note="" />
  if (turn._tag === "Sending") {
    return <Card id={id} status="sending" email={turn.call.email}>Sending… Approved by {turn.user}</Card>
  }
  return (
    <Card id={id} status="asking" email={turn.call.email}>
      <b>Send this email?</b>
      <button onClick={() => send(new Decide({ line: next, isApproved: false }))}>Deny</button>
      <button className="primary" onClick={() => send(new Decide({ line: next, isApproved: true }))}>Approve</button>
    </Card>
  )
}

interface Part {
  readonly id: string
  readonly status: string
  readonly erase?: ReactNode
}

const Answer = ({ erase, id, note, status, text }: Part & { note: string; text: string }) => (
  <article id={id} className={`agent ${status}`}>
    <span className="avatar" />
    <div>
      <h3>Agent</h3>
      {erase}
      <p className="text">{text}</p>
      <small>{note}</small>
    </div>
  </article>
)

const Card = ({ children, email, erase, id, status }: Part & { children: ReactNode; email: Email }) => (
  <article id={id} className={`email ${status}`}>
    {erase}
    <dl>
      <dt>To</dt>
      <dd>{email.to}</dd>
      <dt>Subject</dt>
      <dd>{email.subject}</dd>
    </dl>
    <p>{email.body}</p>
    <footer>{children}</footer>
  </article>
)

export const Avatar = ({ user }: { user: string }) => {
  const letters = Array.from(user)
  const hue = letters.reduce((sum, letter) => (sum * 31 + letter.codePointAt(0)!) % 360, 0)
  const style = { "--hue": hue } as CSSProperties
  return <span className="avatar" title={user} style={style}>{letters[0]!.toUpperCase()}</span>
}
