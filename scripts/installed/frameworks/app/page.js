import { add } from "../counter.js"

export const dynamic = "force-dynamic"

export default async function Page() {
  return `count ${await add()}`
}
