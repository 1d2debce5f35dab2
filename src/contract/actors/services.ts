/** What the command and the inspector conclude from an overview. It imports only types, so the page needs no Effect. */
import type { Overview } from "./data.js"

/** A node of 0.4.0 reports no services, and always runs durable actors. */
export const hasDurableActors = ({ services }: Overview): boolean =>
  services?.some(({ data }) => data === "actor store") ?? true
