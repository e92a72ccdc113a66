"""The enrolments that the measurements of tags use.  tags.lua has the same numbers.

In each of ten terms, every student of a school enrols in another course.
"""

STUDENTS, COURSES, TERMS = 1000, 500, 10
STEP = 37  # from a student's course to that of the next term
SCHOOL_EVENTS = STUDENTS * TERMS


def enrolment(school, student, term):
    """The numbers of the course and of the student, among those of all schools."""
    return school * COURSES + (student + STEP * term) % COURSES, school * STUDENTS + student


def terms(school):
    """Of each: a name for its stream, and its enrolments."""
    return [(f"term-{school}.{term}",
             [enrolment(school, student, term) for student in range(STUDENTS)])
            for term in range(TERMS)]
