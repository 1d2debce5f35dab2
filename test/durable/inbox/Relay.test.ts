import { story } from "../actors/stage.js"
import { allowsDefect, underFaults } from "./relay.js"

story("each committed row reaches its actor once and in order, and no other does", underFaults, {
  seeds: 3,
  allowsDefect
})
