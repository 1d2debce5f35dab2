import { add } from "../../counter.js"

export const POST = async () => new Response(`count ${await add()}`)
