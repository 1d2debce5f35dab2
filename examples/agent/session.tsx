/** What all components of a room share. */
import { createContext, useContext } from "react"
import type * as ActorClient from "synod/gateway/ActorClient"
import type { Decide, Erase, Invite, Remove, Say, Stop } from "./shared.ts"

export type Command = Invite | Remove | Say | Erase | Stop | Decide

export interface Session {
  readonly client: ActorClient.PromiseClient
  readonly me: string
  readonly room: string
  /** Returns whether the room has accepted the command. If not, the page shows why. */
  readonly send: (command: Command) => Promise<boolean>
}

export const SessionContext = createContext<Session | undefined>(undefined)

export const useSession = () => useContext(SessionContext)!
