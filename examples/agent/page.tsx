/** The page. It draws what it watches, and has no code for retries or reconnection. */
import { type FormEvent, StrictMode, useEffect, useState, useSyncExternalStore } from "react"
import { createRoot } from "react-dom/client"
import * as ActorClient from "synod/gateway/ActorClient"
import { usePresence, useView } from "synod/react"
import { Avatar, Conversation } from "./conversation.tsx"
import { type Command, type Session, SessionContext, useSession } from "./session.tsx"
import { type Chat, Invite, Join, limits, Read, Remove, Rooms, Say, Stop } from "./shared.ts"

const model = await (await fetch("/model")).text()

/** Returns the text of a form's only field, and clears it. */
const take = (event: FormEvent<HTMLFormElement>) => {
  event.preventDefault()
  const text = event.currentTarget.querySelector("input")!.value.trim()
  event.currentTarget.reset()
  return text
}

const SignIn = ({ onName }: { onName: (name: string) => void }) => (
  <form
    id="join"
    onSubmit={(event) => onName(take(event) || "Guest")}
  >
    <h2>Join the chat</h2>
    <label htmlFor="name">What should the others call you?</label>
    <input id="name" required autoFocus maxLength={limits.name} autoComplete="nickname" placeholder="Your name" />
    <button className="primary">Join</button>
  </form>
)

const onHashChange = (listener: () => void) => {
  addEventListener("hashchange", listener)
  return () => removeEventListener("hashchange", listener)
}

/** Any name after the `#` of the address is a room. */
const App = ({ client, me }: Pick<Session, "client" | "me">) => {
  const room = useSyncExternalStore(onHashChange, () => location.hash.slice(1, 1 + limits.name) || "lobby")
  const [visit, setVisit] = useState(0)
  return (
    <>
      <nav>
        {Array.from(
          new Set(["lobby", "design", "lunch", room]),
          (name) => <a key={name} href={`#${name}`} aria-current={name === room}>{name}</a>
        )}
        <span id="model">{model || "Scripted model, no AI"}</span>
      </nav>
      <Room key={`${room} ${visit}`} client={client} me={me} room={room} onRetry={() => setVisit(visit + 1)} />
    </>
  )
}

const Room = ({ client, me, onRetry, room }: Omit<Session, "send"> & { onRetry: () => void }) => {
  const [hasKnocked, setHasKnocked] = useState(false)
  const [problem, setProblem] = useState("")

  // nobody may watch a room until it has an owner; if Join fails, the view says why
  useEffect(() => {
    const enter = () => setHasKnocked(true)
    client.ask(Rooms, room, new Join()).then(enter, enter)
  }, [client, room])

  const send = async (command: Command) => {
    setProblem("")
    try {
      await client.tell(Rooms, room, command)
      return true
    } catch (error) {
      setProblem((error as Error).message)
      return false
    }
  }

  return (
    <SessionContext value={{ client, me, room, send }}>
      {hasKnocked && <Inside problem={problem} onRetry={onRetry} />}
    </SessionContext>
  )
}

const Inside = ({ onRetry, problem }: { onRetry: () => void; problem: string }) => {
  const { client, me, room } = useSession()
  const { error, view: chat } = useView(client, Rooms, room, new Read())
  const status = useSyncExternalStore(client.status.subscribe, client.status.getSnapshot)

  if (error !== undefined && "reason" in error && error.reason === "Forbidden") {
    return (
      <section id="outside">
        <h2>You are not a member of #{room}</h2>
        <p>Ask its owner to invite “{me}”, or choose another room.</p>
        <button onClick={onRetry}>Try again</button>
      </section>
    )
  }

  const outage = error && "The room does not answer. We keep trying."
  const alert = <p role="alert">{status === "Disconnected" ? "Reconnecting…" : outage} {problem}</p>
  if (chat === undefined) return <section id="outside">{alert}</section>
  return (
    <>
      <Header chat={chat} />
      <Conversation chat={chat} />
      <footer>
        {alert}
        <Composer chat={chat} />
      </footer>
    </>
  )
}

const Header = ({ chat: { members } }: { chat: Chat }) => {
  const { client, me, room, send } = useSession()
  const { entries, error } = usePresence(client, Rooms, room)
  const users = Array.from(new Set(entries.map(({ user }) => user)))
  const isOwner = me === members[0]

  const invite = (event: FormEvent<HTMLFormElement>) => {
    const user = take(event)
    if (user !== "") send(new Invite({ user }))
  }

  return (
    <header>
      <h1>#{room}</h1>
      <div id="people" aria-label="Who is here">
        {users.slice(0, 4).map((user) => <Avatar key={user} user={user} />)}
        <span className="count">{error ? "We cannot see who is here" : `${users.length} here`}</span>
      </div>
      <details id="members">
        <summary>Members</summary>
        <div>
          {members.map((user, at) => (
            <p key={user}>
              <Avatar user={user} />
              <b>{user}</b>
              {at === 0 && <small>Owner</small>}
              {at > 0 && isOwner && (
                <button aria-label={`Remove ${user}`} onClick={() => send(new Remove({ user }))}>Remove</button>
              )}
            </p>
          ))}
          {isOwner && (
            <form onSubmit={invite}>
              <input required maxLength={limits.name} placeholder="A name" aria-label="Name to invite" />
              <button className="primary">Invite</button>
            </form>
          )}
        </div>
      </details>
    </header>
  )
}

const Composer = ({ chat: { next, turn } }: { chat: Chat }) => {
  const { client, me, room, send } = useSession()
  const [draft, setDraft] = useState("")
  const [hasFocus, setHasFocus] = useState(false)
  const { entries } = usePresence(client, Rooms, room, { isTyping: hasFocus && draft !== "" })

  const typists = new Set(entries.filter(({ user, value }) => value.isTyping && user !== me).map(({ user }) => user))
  const names = typists.size > 3 ? "Several people" : new Intl.ListFormat("en").format(typists)

  const post = async () => {
    const text = draft.trim()
    if (text === "") return
    setDraft("")
    const isPosted = await send(new Say({ text }))
    if (!isPosted) setDraft((newer) => newer || text)
  }

  return (
    <>
      <p id="typing">{typists.size > 0 && `${names} ${typists.size === 1 ? "is" : "are"} typing…`}</p>
      <div id="composer">
        <textarea
          id="input"
          rows={1}
          maxLength={limits.post}
          placeholder="Write to the room"
          aria-label="Message"
          value={draft}
          onChange={(event) => setDraft(event.target.value)}
          onFocus={() => setHasFocus(true)}
          onBlur={() => setHasFocus(false)}
          onKeyDown={(event) => {
            if (event.key !== "Enter" || event.shiftKey || event.nativeEvent.isComposing) return
            event.preventDefault()
            post()
          }}
        />
        {turn._tag === "Writing" && <button id="stop" onClick={() => send(new Stop({ line: next }))}>Stop</button>}
        <button className="primary" onClick={post}>Send</button>
      </div>
    </>
  )
}

const root = createRoot(document.getElementById("root")!)

// each tab has its own name, so that you can be two people
const me: string = sessionStorage["name"] ??= await new Promise((resolve) => root.render(<SignIn onName={resolve} />))
const client = ActorClient.connect({ url: "/api", token: encodeURIComponent(me) })

root.render(
  <StrictMode>
    <App client={client} me={me} />
  </StrictMode>
)
