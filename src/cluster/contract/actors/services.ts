/** What the command and the inspector conclude from an overview. It imports only types, so the page needs no Effect. */
import type { Overview } from "./data.js"

export const hasDurableActors = ({ services = [] }: Overview): boolean =>
  services.some(({ data }) => data === "actor store")
